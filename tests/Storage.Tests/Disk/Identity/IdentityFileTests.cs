using System.Buffers.Binary;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Identity;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Identity;

/// <summary>Tests the bytes of the identity file (docs/internals/wal-format.md), and the order in which its two copies are written.</summary>
public sealed class IdentityFileTests : IDisposable
{
    private const string Name = DirectoryIdentity.FileName;
    private const string Overwritten = "sync identity, write identity, sync identity, write identity, sync identity";

    private static readonly DirectoryOwner Owner = new("orders", new NodeId(2));
    private static readonly IdentityRecord Sample = new(Owner, new NodeIdentity(7), new Incarnation(3, 300), new PastLives(200, 100), 2, 5000);

    private readonly SimulatedDisk _disk = new();

    [Fact]
    public void A_copy_has_the_documented_bytes_whatever_was_in_the_buffer()
    {
        byte[] expected = new byte[IdentityRecord.Bytes];
        "DENGIID2"u8.CopyTo(expected);
        "orders"u8.CopyTo(expected.AsSpan(32));
        foreach ((int offset, int value) in new[] { (8, 2), (12, 3), (16, 7), (24, 300), (28, 6), (288, 200), (292, 100), (500, 5000), (504, 2) })
            BinaryPrimitives.WriteInt32LittleEndian(expected.AsSpan(offset), value);
        Seal(expected);
        Assert.Equal(expected, BytesOf(Sample));
        Assert.Equal(Sample, IdentityRecord.TryRead(expected));
    }

    [Theory]
    [InlineData(0, 1, false)]
    [InlineData(28, -1, false)]
    [InlineData(28, 0, true)]
    [InlineData(28, 255, true)]
    [InlineData(28, 256, false)]
    public void A_copy_with_a_correct_checksum_also_needs_the_magic_and_a_valid_length(int offset, int value, bool isRead)
    {
        byte[] bytes = BytesOf(Sample);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(offset), value);
        Seal(bytes);
        Assert.Equal(isRead, IdentityRecord.TryRead(bytes) is not null);
    }

    [Fact]
    public void A_new_file_is_renamed_only_after_both_copies_are_durable()
    {
        _disk.Create("identity.new").Dispose();
        var journal = new DiskJournal(_disk);
        Begin(hasLog: false);
        Assert.Equal(
            "delete identity.new, create identity.new, write identity.new, write identity.new, sync identity.new, rename identity.new, sync .", $"{journal}");
        Assert.False(Begin().IsRepaired);
    }

    [Fact]
    public void A_later_startup_syncs_the_existing_file_and_each_copy_and_then_renames_the_file_away_and_back()
    {
        Begin(hasLog: false);
        var journal = new DiskJournal(_disk);
        Begin();
        Assert.Equal($"{Overwritten}, rename identity, rename identity.again, sync .", $"{journal}");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void The_newer_copy_wins_and_is_overwritten_last(int newer)
    {
        Begin(hasLog: false);
        _disk.Poke(Name, newer * IdentityRecord.Bytes, BytesOf(Sample));
        var recorder = new OperationRecorder();
        _disk.Faults = recorder;
        Assert.Equal(4U, Begin().Incarnation.Starts);
        Assert.Equal(newer * IdentityRecord.Bytes, recorder.Operations.Last(operation => operation.Kind == DiskOperationKind.Write).Offset);
    }

    [Fact]
    public void The_file_with_the_final_name_takes_precedence_over_one_between_two_renames()
    {
        Begin(hasLog: false);
        _disk.Create("identity.again").Dispose();
        Assert.Equal(2U, Begin().Incarnation.Starts);
    }

    [Fact]
    public void Copies_from_two_directories_are_corruption_if_there_is_a_log_and_still_identify_their_node()
    {
        Begin(hasLog: false);
        _disk.Poke(Name, 0, BytesOf(Sample with { Identity = new NodeIdentity(8) }));
        Assert.Throws<StorageDamagedException>(() => Begin());
        Assert.Throws<WrongDirectoryException>(() => DirectoryIdentity.Begin(_disk, Owner with { Node = new NodeId(3) }, hasLog: false, () => 9, 1));
        Assert.Equal(new DirectoryLife(new NodeIdentity(7), new Incarnation(1, 1)), Begin(hasLog: false));
    }

    [Theory]
    [InlineData(false, 400U, "")]
    [InlineData(false, 500U, Overwritten)]
    [InlineData(true, 400U, Overwritten)]
    public void Opening_the_log_updates_the_identity_file_only_if_something_has_changed(bool isNewIncarnation, uint protectsMs, string changes)
    {
        Begin(hasLog: false);
        DirectoryIdentity.OnLogOpened(_disk, 400);
        if (isNewIncarnation) Begin();
        var journal = new DiskJournal(_disk);
        DirectoryIdentity.OnLogOpened(_disk, protectsMs);
        Assert.Equal(changes, $"{journal}");
        DirectoryLife next = Begin();
        Assert.Equal((isNewIncarnation ? 2U : 1U, protectsMs), (next.InLog, next.ProtectedMs));
    }

    [Fact]
    public void Null_arguments_are_rejected()
    {
        Assert.Throws<ArgumentNullException>(() => DirectoryIdentity.Begin(null!, Owner, hasLog: false, () => 7, 1));
        Assert.Throws<ArgumentNullException>(() => DirectoryIdentity.Begin(_disk, Owner, hasLog: false, null!, 1));
        Assert.Throws<ArgumentNullException>(() => DirectoryIdentity.OnLogOpened(null!));
    }

    public void Dispose() => _disk.Dispose();

    private static void Seal(byte[] bytes) => BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(508), Crc32C.Compute(bytes.AsSpan(0, 508)));

    private static byte[] BytesOf(IdentityRecord record)
    {
        byte[] bytes = [.. Enumerable.Repeat((byte)0xA7, IdentityRecord.Bytes)];
        record.Write(bytes);
        return bytes;
    }

    private DirectoryLife Begin(bool hasLog = true) => DirectoryIdentity.Begin(_disk, Owner, hasLog, () => 7, 1);
}
