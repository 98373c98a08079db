using System.Collections.Immutable;
using System.Text.Json.Nodes;
using DEngine.Server.Tests.CommandLine;

namespace DEngine.Server.Tests.Torture.Faults;

/// <summary>
/// Four machines, of which three vote, and a backup archive. The nodes run the plain server until <see cref="RunsApplication"/> is set.
/// </summary>
internal sealed class TortureCluster : IDisposable
{
    /// <summary>The size of a node's cache, which is a sixteenth of its memory budget.</summary>
    public const int CacheBytes = 2 << 20;

    private readonly string _settings;
    private volatile ImmutableList<TortureNode> _voters;
    private bool _isFormed;

    public TortureCluster(string directory, TorturePlan plan)
    {
        Archive = Directory.CreateDirectory(Path.Combine(directory, "archive")).FullName;
        Nodes = [.. Enumerable.Range(1, 4).Select(id => new TortureNode(id, directory, hasSmallDisk: plan.FullDiskSkipReason is null))];
        Restored = new TortureNode(Nodes.Count + 1, directory, hasSmallDisk: false);
        _voters = [.. Nodes.Take(3)];
        _settings = $"""
            {plan.Mode.Settings}
            [memory]
            max_bytes = {16 * CacheBytes}
            [store]
            keep_bytes = {16 << 20}
            [raft.watch]
            heartbeat_interval_ms = 1000
            """;
    }

    public string Archive { get; }

    public IReadOnlyList<TortureNode> Nodes { get; }

    /// <summary>A further machine for the restore, which no client of the cluster knows.</summary>
    public TortureNode Restored { get; }

    /// <summary>The voters after the last membership change.</summary>
    public ImmutableList<TortureNode> Voters { get => _voters; set => _voters = value; }

    /// <summary>Whether nodes start as the <see cref="Application"/> from now on.</summary>
    public bool RunsApplication { get; set; }

    public async Task FormAsync(CancellationToken abort)
    {
        await Task.WhenAll(Nodes.Select(node => node.Volume.UntilMountedAsync()));
        foreach (TortureNode node in Voters) Start(node);
        foreach (TortureNode node in Voters) await TortureWait.UntilAsync($"node {node.Id} is ready", node.IsReadyAsync, abort);
        _isFormed = true;
    }

    public void Start(TortureNode node) =>
        node.Start(node.Configure(Voters, $"bootstrap = {(_isFormed ? "false" : "true")}\n{_settings}\n[backup]\nto = '{Archive}'\ninterval_secs = 1"),
            RunsApplication);

    /// <summary>The configuration of a cluster of one, which adds nothing to the archive.</summary>
    public string ConfigureRestored() => Restored.Configure([Restored], $"cluster_id = 'restored'\n{_settings}");

    /// <summary>Runs a command of <c>dengine</c> against the nodes that are up.</summary>
    public Task<Session> RunAdminCommandAsync(params string[] arguments) =>
        Session.Run([.. arguments, "--endpoints", string.Join(',', Voters.OrderBy(node => !node.IsUp).Select(node => node.Address)), "--timeout", "10"]);

    /// <summary>Returns a node that reports within 500 ms that it is the leader, or null if none does.</summary>
    public async Task<TortureNode?> FindLeaderAsync()
    {
        Task<JsonNode?>[] views = [.. Nodes.Select(node => node.AskAsync("/cluster?view=own"))];
        await ((Task)Task.WhenAll(views)).WaitAsync(TimeSpan.FromMilliseconds(500)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Nodes.Where((_, i) => views[i].IsCompletedSuccessfully && (string?)views[i].Result?["role"] == "leader").FirstOrDefault();
    }

    /// <inheritdoc cref="TortureNode.ThrowIfEnded"/>
    public void ThrowIfAnyEnded()
    {
        foreach (TortureNode node in Nodes.Append(Restored)) node.ThrowIfEnded();
    }

    public void Dispose()
    {
        foreach (TortureNode node in Nodes.Append(Restored)) node.Dispose();
    }
}
