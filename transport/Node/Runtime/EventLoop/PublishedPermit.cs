using DEngine.Core.Reads;

namespace DEngine.Runtime.EventLoop;

/// <summary>
/// The thread-safe implementation of the read gate's permit, which tells other threads whether they may read without asking the event loop.
/// </summary>
/// <remarks>
/// The writer uses a full fence, and the reader an acquiring read. The loop withdraws the permit with <see cref="Interlocked.Exchange(ref long, long)"/> before
/// it appends the frame that discloses a commit index. The fence keeps those two writes in order, so a thread that has learned of that index in any way finds
/// the permit withdrawn. The loop grants the permit after the store has published its root. A thread that reads the new value therefore sees that root or a
/// newer one, because its read of the value cannot be reordered after its read of the root.
/// </remarks>
internal sealed class PublishedPermit : IPublishedPermit
{
    private long _value = long.MinValue + 1;

    public long Read() => Volatile.Read(ref _value);

    public void Publish(long value) => Interlocked.Exchange(ref _value, value);
}
