using System.Buffers;
using System.Buffers.Binary;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Backups;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Server.Tests.Fuzzing;

/// <summary>Fuzz targets for snapshots and backups. Checksums are recomputed, so that corruption reaches the parsers.</summary>
internal static class SnapshotTargets
{
    private const int PieceHeaderBytes = 1 + sizeof(ushort);

    public static IEnumerable<byte[]> PieceSamples() => [PiecesOf(SampleState.Create())];

    public static bool ReadPieces(byte[] input) => FuzzTarget.Passes<InvalidDataException>(() => Restore(input, new LogPosition(1, 100)).ComputeDigest());

    /// <summary>A snapshot without its file: for each piece its section, two bytes of length, and its bytes.</summary>
    public static byte[] PiecesOf(Applier applier)
    {
        using SnapshotCapture capture = applier.Capture(level: FeatureLevel.Second);
        List<byte> all = [];
        for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece, out SnapshotSection section); piece.Clear())
            all.AddRange([(byte)section, (byte)piece.WrittenCount, checked((byte)(piece.WrittenCount >> 8)), .. piece.WrittenSpan]);
        return [.. all];
    }

    public static Applier Restore(ReadOnlySpan<byte> pieces, LogPosition last)
    {
        Applier applier = SampleState.Empty();
        using SnapshotRestore restore = applier.BeginRestore();
        restore.BackupLevel = FeatureLevel.Second;
        while (pieces.Length >= PieceHeaderBytes)
        {
            int end = Math.Min(pieces.Length, PieceHeaderBytes + BinaryPrimitives.ReadUInt16LittleEndian(pieces[1..]));
            restore.Read((SnapshotSection)pieces[0], pieces[PieceHeaderBytes..end]);
            pieces = pieces[end..];
        }

        applier.Restore(restore, last);
        return applier;
    }

    public static IEnumerable<byte[]> UserSamples() => [SampleState.Create().Access.State.Bytes.ToArray()];

    /// <summary>Fuzzes the users section alone, because in a complete snapshot a digest keeps corruption from reaching its parser.</summary>
    public static bool ReadUsers(byte[] input) => FuzzTarget.Passes<InvalidDataException>(() =>
    {
        AccessState state = AccessSection.Read(input, new SessionTable(new Core.StateMachine.Sessions.SessionOptions()));
        if (state.FindUser(SampleState.User) is { } user) _ = state.PermissionsOf(new(Protocol.Access.CallerKind.User, user.LoginId));
    });

    public static IEnumerable<byte[]> BackupSamples()
    {
        using SnapshotCapture capture = SampleState.Create().Capture(level: FeatureLevel.Second);
        var writer = new BackupWriter(capture);
        var file = new ArrayBufferWriter<byte>();
        while (writer.Next() is { IsEmpty: false } bytes) file.Write(bytes.Span);
        return [file.WrittenSpan.ToArray()];
    }

    /// <summary>Verifies and then copies the backup, as <c>dengine snapshot restore</c> does, without and with <c>--bump-revision</c>.</summary>
    public static bool RestoreBackup(byte[] input) => FuzzTarget.Passes<InvalidDataException>(() =>
    {
        byte[] file = WithChecksums(input);
        var verifier = new SnapshotVerifier();
        verifier.Add(file);
        verifier.Complete();
        if (!verifier.IsWhole) throw new InvalidDataException(verifier.Damage[0]);
        foreach (long bump in (long[])[0, 1000])
        {
            if (RevisionBump.RejectionOf(bump, verifier.Last.Index) is { } rejection) throw new InvalidDataException(rejection);
            using var source = new MemoryStream(file);
            using var disk = new MemoryDisk();
            BackupRestore.Restore(source, verifier.Id, disk, "db", new KeyValueStore(), bump);
            using var files = new SnapshotFiles(disk);
            Assert.Equal(verifier.Last with { Index = verifier.Last.Index + bump }, files.Open().Last);
        }
    });

    private static byte[] WithChecksums(byte[] input)
    {
        if (input.Length < SnapshotFormat.HeaderBytes) return input;
        byte[] file = [.. input];
        Span<byte> header = file.AsSpan(0, SnapshotFormat.HeaderBytes), rest = file.AsSpan(SnapshotFormat.HeaderBytes);
        uint checksum = Crc32C.Compute(header[..^sizeof(uint)]);
        BinaryPrimitives.WriteUInt32LittleEndian(header[^sizeof(uint)..], checksum);
        while (rest.Length >= SnapshotFormat.ChunkHeaderBytes && (uint)SnapshotFormat.LengthOf(rest) <= rest.Length - SnapshotFormat.ChunkHeaderBytes)
        {
            Span<byte> chunk = rest[..(SnapshotFormat.ChunkHeaderBytes + SnapshotFormat.LengthOf(rest))];
            checksum = SnapshotFormat.WriteChunkHeader(chunk, SnapshotFormat.SectionOf(chunk), checksum);
            rest = rest[chunk.Length..];
        }

        return file;
    }
}
