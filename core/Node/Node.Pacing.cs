using DEngine.Core.Pacing;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Nodes;

/// <summary>Keeps slow state machines from holding the loop up: see <see cref="MachineTimer"/> and <see cref="OperationBacklog"/>.</summary>
public sealed partial class Node
{
    private readonly MachineTimer _timer;
    private readonly OperationBacklog _backlog;

    /// <summary>Commands that wait for a pass with time for <c>CanApply</c>, or at the <see cref="ValueGate"/>, and all that came after them.</summary>
    private readonly Queue<UncheckedCommand> _unchecked = new();

    private bool HasUnchecked => _unchecked.Count > 0;

    private bool HasCommandToCheck => HasUnchecked && LoneGate?.IsClosed(IsStoreSettled) != true;

    /// <summary>
    /// Refuses when this leader's log holds so much for a state machine that a follower would stop waiting for its answer. Members that hold their own operations back
    /// stay below that; nodes of release 0.1 and sessions of clients do not.
    /// </summary>
    /// <param name="payload">Of the command that has come.</param>
    /// <param name="waited">How long it has waited for <c>CanApply</c>, whose cost only the leader knows.</param>
    private Refusal? RefusalByBacklog(ReadOnlySpan<byte> payload, TimeSpan waited) =>
        _timer.CostOf(payload) is { } cost && waited + (cost.Proposed * cost.Median) > _options.ForwardTimeout / 2 ? Refusal.SlowMachine(cost.Name) : null;

    private bool MustWaitForCheck(EntryKind kind, ReadOnlySpan<byte> payload, out GateVerdict values)
    {
        bool isBehind = HasUnchecked || !_timer.MayCheck;
        values = isBehind ? default : JudgeValues(kind, payload);
        return (isBehind || values.Wait != GateWait.None) && _raft.IsLeader && !IsFull(payload);
    }

    private void WaitForCheck(in UncheckedCommand command)
    {
        _unchecked.Enqueue(command);
        PendingWriteBytes += command.Payload.Length;
    }

    private void CheckWaiting(TimeSpan now)
    {
        while (_timer.MayCheck && HasCommandToCheck)
        {
            UncheckedCommand command = _unchecked.Peek();
            GateVerdict values = JudgeValues(command.Kind, command.Payload.Span);
            if (values.Wait != GateWait.None)
            {
                LoneGate!.Close(values.Wait, _unchecked.Select(static waiting => new Entry(default, waiting.Kind, waiting.Payload)), now);
                return;
            }

            _unchecked.Dequeue();
            _pages?.Gate.Open(now);
            PendingWriteBytes -= command.Payload.Length;

            // A wait at the gate says nothing about the speed of a state machine.
            TimeSpan waited = now - (_pages?.Gate.OpenedAt > command.ArrivedAt ? _pages.Gate.OpenedAt : command.ArrivedAt);
            if (command.Target.Route == ReplyRoute.Peer)
                ExecuteForwarded(command.Target, command.Kind, command.Term, command.Payload.Span, waited, values, now);
            else if (LeadsIn(command.Term)) ExecuteNow(command.Target, command.Kind, command.Payload, waited, values, now);
            else Refuse(command.Target, Refusal.NoLeader);
        }
    }

    private void RefuseOperation(ulong token, Refusal refusal)
    {
        bool isOverloaded = refusal.Status == CommandStatus.Overloaded;
        if (isOverloaded) CountRefusal(CommandStatus.Overloaded);
        _ports.Replies.OnOperationResult(token, isOverloaded ? OperationOutcome.Overloaded : OperationOutcome.NoLeader, refusal.At(Id).Encode());
    }

    /// <summary>A command, and the term whose leader it is meant for.</summary>
    private readonly record struct UncheckedCommand(ReplyTarget Target, EntryKind Kind, ReadOnlyMemory<byte> Payload, long Term, TimeSpan ArrivedAt);
}
