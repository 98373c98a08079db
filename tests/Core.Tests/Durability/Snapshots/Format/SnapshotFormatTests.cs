using DEngine.Core.Snapshots;
using DEngine.Core.Tests.StateMachine.Applying;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Snapshots.Format;

public sealed class SnapshotFormatTests
{
    [Fact]
    public void The_encoder_writes_the_documented_bytes_through_any_writer()
    {
        var encoder = new SnapshotEncoder(new LogPosition(6, 41), FeatureLevel.First);
        var writer = new CopyingWriter();
        encoder.Begin(writer);
        encoder.Write(writer, SnapshotSection.State, "abc"u8);
        encoder.End(writer);
        byte[] header = Header();
        uint first = Crc32C.Compute(Parts.Bytes(3, 2, "abc"), BitConverter.ToUInt32(header, 32));
        uint last = Crc32C.Compute(Parts.Bytes(8, 3, 1L), first);
        Assert.Equal(Parts.Bytes(header, 3, 2, (int)first, "abc", 8, 3, (int)last, 1L), writer.Written);
        Assert.Equal(new SnapshotId(new LogPosition(6, 41), 71, last), encoder.Id);
    }

    [Fact]
    public void A_header_is_accepted_only_if_it_is_complete_and_has_its_magic_and_its_checksum()
    {
        Assert.True(SnapshotFormat.TryReadHeader(Header(), out LogPosition last, out uint checksum));
        Assert.Equal((new LogPosition(6, 41), BitConverter.ToUInt32(Header(), 32)), (last, checksum));
        Assert.False(SnapshotFormat.TryReadHeader(Header().AsSpan(..^1), out _, out _));
        Assert.False(SnapshotFormat.TryReadHeader(Header(magic: "ENGSNAP2"), out _, out _));
        Assert.False(SnapshotFormat.TryReadHeader([.. Header()[..32], 0, 0, 0, 0], out _, out _));
    }

    [Theory]
    [InlineData(1, 1, "format version 1")]
    [InlineData(3, 1, "format version 3")]
    [InlineData(2, 0x0703, "Install DEngine 7.3")]
    public void An_intact_header_of_another_version_or_a_newer_level_is_rejected_with_an_explanation(int version, int level, string words)
    {
        var rejected = Assert.Throws<InvalidDataException>(() => SnapshotFormat.TryReadHeader(Header(version: version, level: level), out _, out _));
        Assert.Contains(words, rejected.Message, StringComparison.Ordinal);
    }

    private static byte[] Header(string magic = "ENGSNAP1", int version = 2, int level = 1)
    {
        byte[] covered = Parts.Bytes(magic, version, level, 41L, 6L);
        return Parts.Bytes(covered, (int)Crc32C.Compute(covered));
    }
}
