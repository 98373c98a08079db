using System.Buffers;
using DEngine.Core.Snapshots;

namespace DEngine.Core.Tests.Snapshots;

/// <summary>A capture is written to any writer, not only to the engine's own.</summary>
public sealed class SnapshotDigestTests
{
    [Fact]
    public void A_digest_comes_whole_through_a_writer_that_copies_when_it_is_advanced()
    {
        var digest = new SnapshotDigest(1, 2, 3, TimeSpan.FromMilliseconds(4));
        var writer = new CopyingWriter();
        digest.Write(writer);
        Assert.True(SnapshotDigest.TryRead([.. writer.Written], out SnapshotDigest read));
        Assert.Equal(digest, read);
    }

    private sealed class CopyingWriter : IBufferWriter<byte>
    {
        private byte[] _lent = [];

        public List<byte> Written { get; } = [];

        public void Advance(int count) => Written.AddRange(_lent.AsSpan(0, count));

        public Memory<byte> GetMemory(int sizeHint = 0) => _lent = new byte[Math.Max(1, sizeHint)];

        public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;
    }
}
