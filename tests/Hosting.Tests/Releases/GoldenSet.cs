using System.Buffers;
using System.Text;
using DEngine.Configuration;
using DEngine.Core.Members;
using DEngine.Core.Snapshots;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Storage.Snapshots;

namespace DEngine.Hosting.Tests.Releases;

/// <summary>An archive of tests/golden that holds the directories of engines.</summary>
internal sealed class GoldenSet(string name) : IDisposable
{
    private readonly GoldenArchive _archive = new(name);

    /// <summary>The names of the sets with a store. A name is a release and a storage kind, such as 0.2.0-wal.</summary>
    public static IEnumerable<string> Names => GoldenArchive.NamesOf("wal", "faster", "paged");

    public static IEnumerable<string> ServiceNames => GoldenArchive.NamesOf("service");

    public static IEnumerable<string> ShopNames => GoldenArchive.NamesOf("shop");

    public static bool IsFaster(string name) => name.EndsWith("-faster", StringComparison.Ordinal);

    public static bool IsPaged(string name) => name.EndsWith("-paged", StringComparison.Ordinal);

    /// <summary>Selects the archive's kind of log. A paged archive runs with the paged store, and any other with the requested store.</summary>
    public static void Configure(DEngineOptions options, string name, bool isStateOnFaster)
    {
        // Nodes that start on stored data wait for an election timeout.
        EngineCluster.Quick(options);
        options.Storage.Log = IsFaster(name) ? LogStorageKind.Faster : LogStorageKind.Wal;
        options.Storage.StateMachine = IsPaged(name) ? StateMachineKind.Paged : isStateOnFaster ? StateMachineKind.Faster : StateMachineKind.Memory;
    }

    public string PathOf(string name) => _archive.PathOf(name);

    /// <summary>The last index in the directory's newest snapshot, which must be a checkpoint.</summary>
    public long NewestCheckpointOf(string directory)
    {
        byte[] bytes = File.ReadAllBytes(Directory.GetFiles(PathOf(directory), "*.snap").Max(StringComparer.Ordinal)!);
        List<SnapshotSection> sections = [];
        new SnapshotVerifier((in SnapshotChunkFound chunk, ReadOnlySpan<byte> _) => sections.Add(chunk.Section)).Add(bytes);
        Assert.Contains(SnapshotSection.Pages, sections);
        Assert.True(SnapshotFormat.TryReadHeader(bytes, out Protocol.Primitives.LogPosition last, out _));
        return last.Index;
    }

    /// <summary>Gives a node of the cluster the directory <c>set/node</c>.</summary>
    public void MoveTo(EngineCluster cluster, string set, int node)
    {
        string directory = cluster.DirectoryOf(node);
        Directory.CreateDirectory(Path.GetDirectoryName(directory)!);
        Directory.Move(PathOf($"{set}/{node}"), directory);
        foreach (string snapshot in Directory.GetFiles(directory, "*.snap")) Readdress(snapshot, cluster);
    }

    /// <summary>
    /// Asserts that the node's local state has exactly the keys, values and revisions that the release served, apart from the ignored keys.
    /// </summary>
    public async Task AssertServedAsync(string set, EmbeddedEngine engine, params string[] ignored)
    {
        ScanPage page = await engine.Client.ScanAsync("", limit: 1000, consistency: ReadConsistency.Eventual);
        IEnumerable<string> served = page.Entries.Select(entry => (Key: Encoding.UTF8.GetString(entry.Key.Span), entry.Value, entry.Revision))
            .Where(entry => !ignored.Contains(entry.Key)).Select(entry => $"{entry.Key}\t{Convert.ToBase64String(entry.Value.Span)}\t{entry.Revision}");
        Assert.Equal(await File.ReadAllLinesAsync(PathOf($"{set}.tsv")), served);
    }

    public void Dispose() => _archive.Dispose();

    /// <summary>
    /// Replaces the members' stored addresses, whose ports may now belong to another process. No set's log lists the members after its snapshot,
    /// and no digest covers them. Format 1 stores no addresses.
    /// </summary>
    private static void Readdress(string path, EngineCluster cluster)
    {
        byte[] bytes = File.ReadAllBytes(path);
        if (bytes[8] == 1) return;
        Assert.True(SnapshotFormat.TryReadHeader(bytes, out Protocol.Primitives.LogPosition last, out _));
        var output = new ArrayBufferWriter<byte>();
        var encoder = new SnapshotEncoder(last, FeatureLevel.From(BitConverter.ToUInt16(bytes, 12)));
        encoder.Begin(output);
        new SnapshotVerifier((in SnapshotChunkFound chunk, ReadOnlySpan<byte> piece) =>
        {
            Assert.True(chunk.IsSound);
            if (chunk.Section == SnapshotSection.End) encoder.End(output);
            else encoder.Write(output, chunk.Section, chunk.Section == SnapshotSection.Membership
                ? Readdress(MembershipFormat.TryRead(piece)!, cluster)
                : piece);
        }).Add(bytes);
        File.WriteAllBytes(path, output.WrittenSpan);
    }

    private static byte[] Readdress(Membership stored, EngineCluster cluster) => MembershipFormat.Write(new Membership(
        stored.Members.ToArray().Select(member => member with { Address = cluster.EndpointOf((int)member.Id.Value) }),
        history: stored.History, level: stored.Level, losses: stored.Losses, removed: stored.Removed.ToArray()));
}
