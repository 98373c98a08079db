using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Named;

/// <summary>Runs a state machine's admission checks on each command of a <see cref="CommandBatch"/>. A batch passes only if all its commands do.</summary>
internal static class BatchChecks
{
    /// <summary>Returns why the state machine can never apply a batch, or null if it can.</summary>
    public static Rejection? RejectionOf(NamedStateMachine code, ReadOnlySpan<byte> body)
    {
        if (code.Service is not null || CommandBatch.CountIn(body) == 0) return Rejection.Unreadable with { Machine = code.Name };
        int position = 0;
        foreach (ReadOnlySpan<byte> command in CommandBatch.CommandsIn(body))
        {
            if (!code.CanApply(command, out _))
            {
                string subject = $"CanApply rejected the command at position {position} of the batch, so none of its commands was applied.";
                return Rejection.Unreadable with { Machine = code.Name, Subject = subject };
            }

            position++;
        }

        return null;
    }

    /// <summary>Returns the first version of the state machine that can apply all commands of a batch.</summary>
    public static int VersionOf(NamedStateMachine code, ReadOnlySpan<byte> body)
    {
        int highest = 0;
        foreach (ReadOnlySpan<byte> command in CommandBatch.CommandsIn(body))
        {
            if (code.CanApply(command, out int version)) highest = Math.Max(highest, version);
        }

        return highest;
    }

    public static bool Shrinks(IStateMachine machine, ReadOnlySpan<byte> body)
    {
        foreach (ReadOnlySpan<byte> command in CommandBatch.CommandsIn(body))
        {
            if (!machine.Shrinks(command)) return false;
        }

        return true;
    }
}
