using System.Buffers;
using System.Buffers.Binary;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// What a session remembers for a command of an <see cref="IThreadedStateMachine"/>, which has not run when its entry is applied. It consists of the state
/// machine's prefix, with which no other reply starts, and the entry's position. The caller's node then gets the real reply from a replica.
/// </summary>
internal static class AcceptedReply
{
    private const int PositionBytes = 2 * sizeof(long);

    public static void Write(IBufferWriter<byte> kept, Replica replica, LogPosition position)
    {
        kept.Write(replica.Prefix);
        Span<byte> bytes = kept.GetSpan(PositionBytes);
        BinaryPrimitives.WriteInt64LittleEndian(bytes, position.Term);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[sizeof(long)..], position.Index);
        kept.Advance(PositionBytes);
    }

    /// <returns>The command's replica and entry, or null if the reply is of another kind.</returns>
    public static (Replica Replica, LogPosition Position)? TryRead(ReadOnlySpan<byte> kept, StateMachineSet set) =>
        set.Find(kept) is { Backlog: not null } replica && kept.Length == replica.Prefix.Length + PositionBytes
            ? (replica, new(BinaryPrimitives.ReadInt64LittleEndian(kept[^PositionBytes..]), BinaryPrimitives.ReadInt64LittleEndian(kept[^sizeof(long)..])))
            : null;

    /// <summary>Returns the final reply to an accepted command, or null if the replica does not have it.</summary>
    public static byte[]? FindOutcome(Replica replica, LogPosition position) =>
        replica.Record.Skipped.Contains(position.Index) ? NamedStateMachine.EngineReply(EngineRejection.Skipped, position.Index)
        : replica.Cancellation.IsUndecidedAfterFinishing ? null
        : replica.Backlog?.Replies.Find(position);

    /// <summary>Responds to a <see cref="MachineControl.GetReply"/>. If the reply may still come, the command is reported as accepted again.</summary>
    public static void WriteOutcome(IBufferWriter<byte> kept, Replica replica, LogPosition position)
    {
        if (FindOutcome(replica, position) is { } outcome) kept.Write(outcome);
        else if (replica.Backlog?.Holds(position.Index) == true || replica.IsRecovering || replica.Cancellation.IsBeingDecided) Write(kept, replica, position);
        else NamedStateMachine.WriteDeferred(kept, StepKind.Command, position.Index, replica.Outage ?? "Its reply is no longer known.");
    }
}
