using DEngine.Core.Snapshots;
using DEngine.Core.Tests.StateMachine.Applying;

namespace DEngine.Core.Tests.Snapshots;

/// <summary>A capture is written to any writer, not only to the engine's own.</summary>
public sealed class SnapshotDigestTests
{
    [Fact]
    public void A_digest_round_trips_through_a_writer_that_copies_when_it_is_advanced()
    {
        var digest = new SnapshotDigest(1, 2, 3, TimeSpan.FromMilliseconds(4));
        var writer = new CopyingWriter();
        digest.Write(writer);
        Assert.True(SnapshotDigest.TryRead([.. writer.Written], out SnapshotDigest read));
        Assert.Equal(digest, read);
    }

    [Theory]
    [InlineData(31)]
    [InlineData(33)]
    public void A_piece_of_another_length_is_not_a_digest(int length) => Assert.False(SnapshotDigest.TryRead(new byte[length], out _));
}
