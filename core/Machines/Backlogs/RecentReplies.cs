using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Keeps the latest replies of an <see cref="IThreadedStateMachine"/> until their callers have asked for them, in the form in which a session keeps a reply.
/// They are not replicated or saved. Use it only on the event loop.
/// </summary>
internal sealed class RecentReplies
{
    private const int BytesMax = 4 << 20, OverheadBytes = 96;

    private readonly Dictionary<LogPosition, byte[]> _replies = [];
    private readonly Queue<LogPosition> _order = new();
    private long _bytes;

    public byte[]? Find(LogPosition position) => _replies.GetValueOrDefault(position);

    /// <summary>Adds the reply to a step, unless it is not a command.</summary>
    public void Add(in MachineStep step, byte[] reply)
    {
        if (step.Kind is not (StepKind.Command or StepKind.Service) || !_replies.TryAdd(step.Position, reply)) return;
        _order.Enqueue(step.Position);
        _bytes += reply.Length + OverheadBytes;
    }

    /// <summary>Removes the oldest replies. Call it before adding a batch, so that none of its replies is removed before its caller has had it.</summary>
    public void Trim()
    {
        while (_bytes > BytesMax && _replies.Remove(_order.Dequeue(), out byte[]? reply)) _bytes -= reply.Length + OverheadBytes;
    }

    /// <summary>Forgets all replies, because the commands may have other results from now on.</summary>
    public void Clear()
    {
        _replies.Clear();
        _order.Clear();
        _bytes = 0;
    }
}
