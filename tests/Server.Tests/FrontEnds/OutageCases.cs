using DEngine.Configuration;
using DEngine.Protocol.Messages;
using DEngine.Server.Tests.Processes;
using static DEngine.Server.Tests.FrontEnds.Cases;

namespace DEngine.Server.Tests.FrontEnds;

/// <summary>
/// Tests every front end at a node that stops or has no leader. Only without a leader does a response reveal which consistency a read was
/// given: an eventual read is served, and any other read waits.
/// </summary>
public sealed class OutageCases
{
    private const string Served = "v", Waits = ErrorCodes.NoLeader, Rejected = ErrorCodes.InvalidRequest;

    private static readonly TimeSpan Brief = TimeSpan.FromMilliseconds(500);

    /// <summary>A native client always names a consistency, by default linearizable. In etcd's API, only "serializable" is eventual.</summary>
    private static readonly (ReadPolicy Default, bool MayOverride, ReadConsistency? Asked, string Embedded, string Native, string Http, string Etcd)[] Reads =
    [
        (ReadPolicy.LinearizableRead, true, null, Waits, Waits, Waits, Waits),
        (ReadPolicy.LinearizableRead, true, ReadConsistency.Lease, Waits, Waits, Waits, Waits),
        (ReadPolicy.LinearizableRead, true, ReadConsistency.Eventual, Served, Served, Served, Served),
        (ReadPolicy.EventualConsistency, true, null, Served, Waits, Served, Waits),
        (ReadPolicy.EventualConsistency, true, ReadConsistency.Linearizable, Waits, Waits, Waits, Waits),
        (ReadPolicy.LinearizableRead, false, ReadConsistency.Linearizable, Waits, Waits, Waits, Waits),
        (ReadPolicy.LinearizableRead, false, ReadConsistency.Eventual, Waits, Waits, Rejected, Served),
        (ReadPolicy.EventualConsistency, false, null, Served, Served, Served, Waits),
        (ReadPolicy.EventualConsistency, false, ReadConsistency.Eventual, Served, Served, Served, Served),
        (ReadPolicy.EventualConsistency, false, ReadConsistency.Linearizable, Served, Served, Rejected, Waits),
    ];

    [Fact]
    public Task Without_a_leader_only_eventual_reads_are_served_and_each_API_handles_a_fixed_policy_in_its_own_way()
    {
        (ReadPolicy, bool) policy = (ReadPolicy.LinearizableRead, true);
        return FrontEndCluster.RunAsync(2,
            options => (options.ReadConsistency.DefaultPolicy, options.ReadConsistency.AllowClientOverride) = policy, async cluster =>
        {
            await cluster.Nodes[1].Client.PutAsync("key", Served);
            await cluster.Nodes[1].Client.GetAsync("key");
            await cluster.Nodes.StopNodeAsync(2);
            foreach (var rows in Reads.GroupBy(row => (row.Default, row.MayOverride)))
            {
                policy = rows.Key;
                EmbeddedEngine alone = await cluster.Nodes.StartNodeAsync(1, FrontEndCluster.ServicesWith(Brief));
                await RealCluster.UntilAsync(() => Task.FromResult(alone.Metrics.AppliedIndex > 0));
                string?[] errors = await Task.WhenAll(
                    from row in rows
                    from frontEnd in AllFrontEnds
                    let expected = frontEnd switch
                    {
                        FrontEnd.Embedded => row.Embedded,
                        FrontEnd.Native => row.Native,
                        FrontEnd.Http => row.Http,
                        _ => row.Etcd,
                    }
                    from read in cluster.Connect(frontEnd, timeout: expected == Waits ? Brief : null).ReadsOf("key", row.Asked)
                    select MismatchAsync($"{frontEnd} {read.Name}, {row.Asked} under {policy}", expected, read.ReadAsync()));
                Assert.True(errors.All(error => error is null), string.Join('\n', errors.OfType<string>()));
            }
        });

        static async Task<string?> MismatchAsync(string name, string expected, Task<string?> read)
        {
            string? found = await read.OutcomeAsync() is not Ok and var code ? code : await read;
            return found == expected ? null : $"{name}: expected {expected}, found {found}";
        }
    }

    [Fact]
    public Task Without_a_majority_a_write_is_rejected_and_never_applied_or_its_outcome_is_reported_as_unknown() =>
        FrontEndCluster.RunAsync(2, null, async cluster =>
    {
        foreach (uint node in (uint[])[1, 2]) await cluster.Nodes.StartNodeAsync(node, FrontEndCluster.ServicesWith(Brief));
        EmbeddedEngine left = await cluster.Nodes.WaitForLeaderAsync();
        IKeyValueClient[] stores = [.. AllFrontEnds.Select(frontEnd => cluster.Connect(frontEnd, left, timeout: Brief))];
        await UntilServedAsync();

        await cluster.Nodes.StopNodeAsync(3 - left.NodeId);
        (string Key, string Outcome)[] doubtful = await WriteAsync(hasNoLeader: false);
        await RealCluster.UntilAsync(() => Task.FromResult(!left.IsLeader));
        (string Key, string Outcome)[] rejected = await WriteAsync(hasNoLeader: true);
        EmbeddedEngine back = await cluster.Nodes.StartNodeAsync(3 - left.NodeId);
        await UntilServedAsync();

        Assert.Empty(doubtful.Select(write => write.Outcome).Except([ErrorCodes.UnknownOutcome, ErrorCodes.NoLeader]));
        Assert.All(rejected, write => Assert.Equal(ErrorCodes.NoLeader, write.Outcome));
        foreach ((string key, _) in doubtful.Concat(rejected).Where(write => write.Outcome == ErrorCodes.NoLeader))
            Assert.Null(await back.Client.GetAsync(key));

        Task UntilServedAsync() =>
            Task.WhenAll(stores.Select(store => RealCluster.UntilAsync(async () => await store.PutAsync("served", "v").OutcomeAsync() == Ok)));

        Task<(string, string)[]> WriteAsync(bool hasNoLeader) => Task.WhenAll(
            from store in stores
            from isPlain in (bool[])[true, false]
            let write = (Func<string, Task>)(key => isPlain ? store.PutAsync(key, "v").AsTask() : store.CommitAsync(Txn.Do(Txn.Put(key, "v"))).AsTask())
            select hasNoLeader && store is DEngineClient ? WriteUntilAnsweredAsync(write) : WriteFreshKeyAsync(write));
    });

    [Fact]
    public Task A_node_that_stops_ends_its_watches_and_they_resume_without_a_gap_after_its_restart() => FrontEndCluster.RunAsync(1, null, async cluster =>
    {
        IKeyValueClient embedded = cluster.Connect(FrontEnd.Embedded);
        Watching[] watches = await Task.WhenAll(AllFrontEnds.Select(frontEnd => Watching.BeginAsync(cluster.Connect(frontEnd), "key")));
        long seen = await embedded.PutAsync("key", "1");
        foreach (Watching watch in watches) Assert.Equal((seen, "Put key=1"), await watch.NextAsync());

        await cluster.Nodes.StopNodeAsync(1);

        Assert.Equal(ErrorCodes.NotReady, await embedded.PutAsync("key", "never").OutcomeAsync());
        Assert.Equal(ErrorCodes.NotReady, await embedded.GrantLeaseAsync(TimeSpan.FromHours(1)).OutcomeAsync());
        Assert.Equal(ErrorCodes.NotReady, await Watching.TryAsync(embedded, "key").OutcomeAsync());
        foreach ((_, Func<Task<string?>> read) in embedded.ReadsOf("key", null)) Assert.Equal(ErrorCodes.NotReady, await read().OutcomeAsync());
        long missed = await (await cluster.Nodes.StartNodeAsync(1)).Client.PutAsync("key", "2");
        await cluster.Nodes.WaitForLeaderAsync();
        foreach ((FrontEnd frontEnd, Watching before) in AllFrontEnds.Zip(watches))
        {
            // The native client resumes by itself.
            await using Watching ended = before;
            if (frontEnd != FrontEnd.Native) Assert.Equal((frontEnd, ErrorCodes.NotReady), (frontEnd, await ended.NextAsync().OutcomeAsync()));
            await using Watching? resumed = frontEnd == FrontEnd.Native
                ? null
                : await Watching.BeginAsync(cluster.Connect(frontEnd), "key", new() { FromRevision = seen + 1 });
            Assert.Equal((missed, "Put key=2"), await (resumed ?? ended).NextAsync());
        }
    });
}
