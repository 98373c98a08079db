using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Named;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>What a step does to a state machine and its receipts. It touches nothing else, so it runs on whichever thread owns the state machine.</summary>
internal static class StepEffects
{
    /// <summary>Applies a command, and adds its reply to the hash of all replies.</summary>
    /// <returns>The state machine's reply, valid until <see cref="NamedStateMachine.WriteReply"/>.</returns>
    public static ReadOnlySpan<byte> Apply(NamedStateMachine code, in MachineStep step, bool isReplay, scoped ref ulong replyHash)
    {
        ReadOnlySpan<byte> result = code.Apply(step, isReplay);
        if (step.Context.Rules.IsolatesStateMachines)
        {
            var chain = default(StateHash);
            chain.Add(replyHash);
            chain.Add((ulong)step.Index);
            chain.Add(result);
            chain.Add(code.StateDigest);
            replyHash = chain.Value();
        }

        code.Durable?.Record(step, replyHash, result);
        return result;
    }

    public static void RaiseVersion(NamedStateMachine code, in MachineStep step, bool isReplay, ulong replyHash)
    {
        // A migration may need settings that a database can change only between transactions, so it is published on its own.
        DurableState? durable = code.Durable;
        if (durable is not null) code.Publish(step.Index - 1);
        code.OnVersionRaised(step, isReplay);
        durable?.Record(step, replyHash, reply: []);
        if (durable is not null) code.Publish(step.Index);
    }
}
