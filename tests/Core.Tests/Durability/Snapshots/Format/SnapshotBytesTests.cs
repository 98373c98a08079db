using DEngine.Core.Snapshots;

namespace DEngine.Core.Tests.Snapshots.Format;

public sealed class SnapshotBytesTests
{
    [Fact]
    public void Shortening_removes_bytes_from_the_end_and_releasing_removes_all()
    {
        SnapshotBytes bytes = SnapshotBytes.CopyOf([1, 2, 3]);
        bytes.Shorten(2);
        Assert.Equal([1, 2], bytes.Span.ToArray());
        bytes.Release();
        Assert.Equal((0, 0), (bytes.Length, bytes.Span.Length));
    }

    /// <summary>The pool gives a thread the array that the thread returned last.</summary>
    [Fact]
    public void Released_memory_serves_one_next_user_however_often_it_is_released()
    {
        SnapshotBytes released = SnapshotBytes.Rent(100);
        Span<byte> memory = released.Span;
        released.Release();
        SnapshotBytes next = SnapshotBytes.Rent(100);
        released.Release();
        Assert.True(memory.Overlaps(next.Span));
        Assert.False(memory.Overlaps(SnapshotBytes.Rent(100).Span));
    }
}
