using System.Buffers;
using System.ComponentModel;

namespace DEngine.Core.StateMachine.Named;

/// <summary>
/// An application's state machine in a <see cref="StateMachineSet"/>. Before its first command it leaves no trace in digests and snapshots, so nodes can get it
/// one by one (U2).
/// </summary>
/// <param name="name">See <see cref="MachineName.ToPrefix"/>.</param>
/// <param name="machine">Empty.</param>
/// <param name="observer">Null: events go nowhere.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NamedStateMachine(string name, IStateMachine machine, IStateMachineObserver? observer = null)
{
    /// <summary>Longest reply, in bytes. Every node keeps a session's replies in memory and in its snapshots.</summary>
    public const int ReplyBytesMax = 32 << 10;

    private const byte Whole = 1;

    private readonly EventBuffer? _events = observer is null ? null : new EventBuffer(observer);
    private ArrayBufferWriter<byte> _reply = new();
    private bool _isUsed;

    internal byte[] Prefix { get; } = MachineName.ToPrefix(name);

    internal IStateMachine Machine => machine;

    /// <summary>The published state holds the effect of a command.</summary>
    internal bool IsInSnapshots { get; private set; }

    internal ulong StateDigest => _isUsed ? machine.StateDigest : 0;

    /// <summary>Takes the machine's own reply out of the one that a session gives; false: the command was applied, and its reply was too long.</summary>
    public static bool TryReadReply(ReadOnlyMemory<byte> kept, out ReadOnlyMemory<byte> reply)
    {
        reply = kept.IsEmpty ? default : kept[1..];
        return kept.Span is [Whole, ..];
    }

    internal ulong ComputeDigest() => _isUsed ? machine.ComputeDigest() : 0;

    internal void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        _isUsed = true;
        _reply.ResetWrittenCount();
        _reply.Write([Whole]);
        machine.Apply(context with { Events = _events }, command[Prefix.Length..], _reply);
        if (_reply.WrittenCount <= 1 + ReplyBytesMax) reply.Write(_reply.WrittenSpan);
        else _reply = new ArrayBufferWriter<byte>();
    }

    internal void Publish(long appliedIndex)
    {
        machine.Publish(appliedIndex);
        IsInSnapshots = _isUsed;
    }

    internal void FlushEvents() => _events?.Flush();

    /// <param name="restore">Null: the snapshot holds nothing of this machine.</param>
    /// <param name="appliedIndex">Where the snapshot ends.</param>
    internal void Restore(IStateRestore? restore, long appliedIndex)
    {
        if (restore is null && !_isUsed) machine.Publish(appliedIndex);
        else machine.Restore(restore ?? machine.BeginRestore(), appliedIndex);
        IsInSnapshots = _isUsed = restore is not null;
        observer?.OnRestored();
    }
}
