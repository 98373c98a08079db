using System.Runtime.CompilerServices;
using System.Text;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Identity;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Tests.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests;

/// <summary>
/// The data of every published version is stored in tests/corpus/data, and each later version must open it and find what was written. A new
/// version adds its own directory (DENGINE_REWRITE_GOLDEN=1) and never changes an older one.
/// </summary>
public sealed class GoldenDataTests
{
    private static readonly WriteAheadLogOptions Options = LogHarness.Tiny with { Owner = new NodeIdentity(0x1234), Incarnation = 1 };

    private static string Data => Path.Combine(Path.GetDirectoryName(Here())!, "..", "corpus", "data");

    public static TheoryData<string> Versions => [.. Directory.GetDirectories(Data).Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal)];

    [Theory]
    [MemberData(nameof(Versions))]
    public void The_data_of_every_version_is_opened_and_holds_what_was_written(string version)
    {
        using var copy = new TemporaryDirectory();
        foreach (string file in Directory.GetFiles(Path.Combine(Data, version))) File.Copy(file, Path.Combine(copy.Path, Path.GetFileName(file)));
        string expected = File.ReadAllText(Path.Combine(Data, version, "expected.txt"));
        File.Delete(Path.Combine(copy.Path, "expected.txt"));
        using var disk = new RealDisk(copy.Path);
        Assert.Equal(expected, Describe(disk));
    }

    [Fact]
    public void At_the_first_feature_level_this_version_writes_the_published_bytes()
    {
        SimulatedDisk disk = Written();
        string directory = Path.Combine(Data, FeatureLevel.First.ToString());
        if (Environment.GetEnvironmentVariable("DENGINE_REWRITE_GOLDEN") is not null)
        {
            Directory.CreateDirectory(directory);
            foreach (string name in disk.Shown()) File.WriteAllBytes(Path.Combine(directory, name), disk.Peek(name));
            File.WriteAllText(Path.Combine(directory, "expected.txt"), Describe(Written()));
        }

        foreach (string name in disk.Shown()) Assert.Equal(File.ReadAllBytes(Path.Combine(directory, name)), disk.Peek(name));
    }

    /// <summary>Writes a directory with every kind of entry, a vote, a truncation, a snapshot and the drop that follows it.</summary>
    private static SimulatedDisk Written()
    {
        var disk = new SimulatedDisk();
        DirectoryIdentity.Begin(disk, new DirectoryOwner("golden", new NodeId(2)), hasLog: false, draw: () => 0x1234, nonce: 77);
        using var log = new WriteAheadLog(disk, Options);
        log.Open(_ => { });
        var batch = new PersistBatch { Ticket = 1, HardState = new HardState(3, new NodeId(2)) };
        batch.Add(Entry(1, EntryKind.Membership, MembershipFormat.Write(Members())));
        batch.Add(Entry(2, EntryKind.Noop, []));
        batch.Add(Entry(3, EntryKind.RegisterSession, []));
        for (long index = 4; index <= 40; index++) batch.Add(SnapshotHarness.Put(3, index) with { Stamp = Stamp(index) });
        log.Write(batch);
        log.Sync();
        var state = new SnapshotHarness();
        foreach (Entry entry in batch.Entries[..25]) state.Apply(entry);
        using (var files = new SnapshotFiles(disk))
        {
            files.Open();
            state.Save(files, Members());
        }

        log.DropBefore(26);
        batch.Reset();
        batch.Ticket = 2;
        batch.TruncateFrom = 39;
        batch.HardState = new HardState(5, NodeId.None);
        batch.Add(Entry(39, EntryKind.Noop, [], term: 5));
        log.Write(batch);
        log.Finish();
        return disk;
    }

    private static Membership Members() => new(
        [
            new Member(new NodeId(1), MembershipRole.Voter, new NodeIdentity(0x99), new Incarnation(4, 44, new FeatureLevel(0, 1)), Address: "one:9081"),
            new Member(new NodeId(2), MembershipRole.Voter, new NodeIdentity(0x1234), new Incarnation(1, 77, new FeatureLevel(0, 1)), Address: "two:9081"),
            new Member(new NodeId(3), MembershipRole.Learner, Attributes: MemberAttributes.ReadOnly),
        ],
        history: new HistoryId(0, 5, 6),
        level: new FeatureLevel(0, 1));

    private static EntryStamp Stamp(long index) => new(TimeSpan.FromMilliseconds(100 * index), new FeatureLevel(0, 1));

    private static Entry Entry(long index, EntryKind kind, byte[] payload, long term = 3) => new(new LogPosition(term, index), kind, payload, Stamp(index));

    private static string Describe(IDisk disk)
    {
        (NodeRecovery recovery, SnapshotHarness state) = SnapshotHarness.Recover(disk, Options with { Incarnation = 0 });
        var text = new StringBuilder();
        text.AppendLine(System.Globalization.CultureInfo.InvariantCulture,
            $"{recovery.HardState}; recovering: {recovery.Storage.Recovery}; {recovery.Storage.Damage}");
        text.AppendLine(System.Globalization.CultureInfo.InvariantCulture,
            $"snapshot {recovery.Snapshot.Last} of {recovery.Restore!.Membership}, log {recovery.Log.FirstIndex} to {recovery.Log.Last}");
        for (long index = recovery.Log.FirstIndex; index <= recovery.Log.LastIndex; index++)
            text.AppendLine(System.Globalization.CultureInfo.InvariantCulture, $"{recovery.Log[index]}, {recovery.Log[index].Stamp}");
        text.AppendLine(System.Globalization.CultureInfo.InvariantCulture, $"applied {state.Applier.Applied} at {state.Applier.Time}");
        return text.ToString();
    }

    private static string Here([CallerFilePath] string path = "") => path;
}
