using System.Security.Cryptography;
using DEngine.Bench.Cluster;
using DEngine.Bench.Library.Nodes;

namespace DEngine.Bench.Postgres;

/// <summary>Three instances of the application with default settings, and a program without a node.</summary>
internal sealed class DEngineSystem(PostgresOptions options, CancellationToken stop) : StoreSystem(options, stop)
{
    private ServerProcess[] _nodes = [];

    public override string Name => "DEngine";

    protected override Task LaunchAsync(string directory)
    {
        string? secret = Options.UsesSecret ? RandomNumberGenerator.GetHexString(64) : null;
        string[] addresses = [.. FreePorts.Take(3).Select(static port => $"127.0.0.1:{port}")], members = [.. addresses.Select(FromAfar)];
        _nodes =
        [
            .. addresses.Select((address, i) => new NodeSetup(NodeKind.EntityFramework, i, Path.Combine(directory, $"{i}"), address, members))
                .Select(node => StartWorker(new(node, secret, Options.UsesLeases))),
        ];
        (Callers[CallerPlace.Leader], Callers[CallerPlace.Follower]) = (_nodes[0], _nodes[1]);
        string remote = $"{addresses[0]},database={StoreWorker.Database}{(secret is null ? "" : $",secret={secret}")}";
        Callers[CallerPlace.Remote] = StartWorker(new(UsesLeases: Options.UsesLeases, Remote: remote));
        return Task.CompletedTask;
    }

    /// <summary>The first node must lead, because its code is the one that has warmed up for that.</summary>
    protected override async Task<bool> IsReadyAsync()
    {
        int leader = Array.FindIndex(await Task.WhenAll(_nodes.Select(node => AskAsync(node, new()))), static status => status.IsLeader);
        if (leader > 0) await AskAsync(_nodes[leader], new(HandOver: true));
        return leader == 0;
    }
}
