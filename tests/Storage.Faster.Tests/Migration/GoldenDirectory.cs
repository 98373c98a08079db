using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using DEngine.Core.Recovery;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Faster.Log;
using DEngine.Storage.Faster.Migration;
using DEngine.Storage.Identity;
using DEngine.Storage.Migration;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Faster.Tests.Migration;

/// <summary>Loads node 1's directory from a golden data set of release 0.1.0-preview (tests/golden) onto a simulated disk.</summary>
internal sealed class GoldenDirectory
{
    public static readonly DirectoryOwner Owner = new("dengine", new NodeId(1));

    private static readonly WriteAheadLogOptions SmallWal = new() { SegmentBytes = 4096, ZeroAheadBytes = 4096 };
    private static readonly FasterLogOptions SmallFaster = new() { PageBytes = 4096, PagesInMemory = 4, SegmentBytes = 4096 };

    private readonly bool _isFaster;

    public GoldenDirectory(string log, string set)
    {
        _isFaster = log == "faster";
        string root = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(root, "DEngine.sln"))) root = Path.GetDirectoryName(root)!;
        using var archive =
            new TarReader(new GZipStream(File.OpenRead(Path.Combine(root, "tests", "golden", $"0.1.0-preview-{log}.tar.gz")), CompressionMode.Decompress));
        while (archive.GetNextEntry() is { } entry)
        {
            if (entry.DataStream is null) continue;
            byte[] bytes = new byte[entry.Length];
            entry.DataStream.ReadExactly(bytes);
            if (entry.Name == (set == "restored" ? "backup.tsv" : $"{set}.tsv")) Keys = Encoding.UTF8.GetString(bytes);

            // Most of a segment's preallocated zeros are left out, because every simulated crash would copy them.
            if (entry.Name.StartsWith($"{set}/1/", StringComparison.Ordinal)) Files[Path.GetFileName(entry.Name)] = bytes[..Math.Min(bytes.Length, 40 << 10)];
        }
    }

    public SortedDictionary<string, byte[]> Files { get; } = new(StringComparer.Ordinal);

    /// <summary>Keys, values and revisions as the release served them.</summary>
    public string Keys { get; } = "";

    /// <summary>Puts the files on an empty disk, durably and without faults.</summary>
    public SimulatedDisk Load(SimulatedDisk? disk = null)
    {
        disk ??= new SimulatedDisk();
        (IDiskFaults? faults, disk.Faults) = (disk.Faults, null);
        foreach ((string name, byte[] bytes) in Files)
        {
            using IDiskFile file = disk.Create(name);
            file.Write(0, bytes);
            file.Sync();
        }

        disk.SyncDirectory();
        disk.Faults = faults;
        return disk;
    }

    public bool IsUntouched(SimulatedDisk disk) => Files.All(file => disk.Shown().Contains(file.Key) && disk.Peek(file.Key).AsSpan().SequenceEqual(file.Value));

    public static void Migrate(IDisk disk, DirectoryOwner? owner = null)
    {
        IOldLog? log = FasterLogStorage.IsIn(disk) ? new OldFasterLog(disk, SmallFaster)
            : WriteAheadLog.IsIn(disk) ? new OldWriteAheadLog(disk, SmallWal) : null;
        if (DirectoryMigration.IsDue(disk, log is not null)) DirectoryMigration.Run(disk, owner ?? Owner, log);
    }

    /// <summary>Migrates and opens as a node does, and asserts that every key is there with its revision.</summary>
    /// <returns>A description of the rest of the recovered state.</returns>
    public string Start(IDisk disk)
    {
        Migrate(disk);
        DirectoryLife incarnation = DirectoryIdentity.Begin(disk, Owner, FasterLogStorage.IsIn(disk) || WriteAheadLog.IsIn(disk), draw: () => 7, nonce: 1);
        using Core.Persistence.ILogStorage log = _isFaster
            ? new FasterLogStorage(disk, SmallFaster with { Owner = incarnation.Directory })
            : new WriteAheadLog(disk, SmallWal with { Owner = incarnation.Directory });
        using var snapshots = new SnapshotFiles(disk);
        var store = new KeyValueStore();
        NodeRecovery found = NodeRecovery.Read(log, snapshots, store, new SessionOptions());
        var applier = new Applier(store, new SessionOptions());
        if (found.Restore is { } restore) applier.Restore(restore, found.Snapshot.Last);
        while (applier.AppliedIndex < found.Log.LastIndex) applier.Apply(found.Log[applier.AppliedIndex + 1], out _);
        applier.Publish();
        List<KeyValueRecord> records = [];
        store.View().Scan([], [], 1000, records);
        Assert.Equal(Keys, string.Concat(records.Where(record => !record.Key.Span.SequenceEqual("unacknowledged"u8))
            .Select(record => $"{Encoding.UTF8.GetString(record.Key.Span)}\t{Convert.ToBase64String(record.Value.Span)}\t{record.ModifyRevision}\n")));
        Assert.DoesNotContain(disk.List(), name => name.StartsWith(StagedFiles.Prefix, StringComparison.Ordinal));
        if (found.Members is { } members) Assert.Equal(members.IdentityOf(Owner.Node), incarnation.Directory);
        return $"{found.HardState}; {found.Log.Last}; {found.Members}; {found.Storage.Recovery}; {found.Snapshot}";
    }
}
