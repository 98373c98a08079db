using DEngine.Configuration;
using DEngine.Engine;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>Node 1 begins alone, and others join it.</summary>
public sealed class JoiningTests
{
    [Fact]
    public async Task A_removed_node_stays_out_over_restarts_and_a_wipe_until_an_operator_adds_it()
    {
        await using var cluster = new EngineCluster(2);
        EmbeddedEngine first = await StartAsync(cluster, 1);
        EmbeddedEngine second = await StartAsync(cluster, 2);
        await UntilMembersAsync(first, "1 active, 2 active");
        Assert.True(await second.RemoveMemberAsync(2));
        Assert.False(await first.RemoveMemberAsync(2));
        for (int start = 1; start <= 5; start++)
        {
            await cluster.StopNodeAsync(2);
            if (start == 5) Wipe(cluster, 2);
            second = await StartAsync(cluster, 2);
            await Waiting.UntilAsync(() => second.MembershipState == "removed");
            Assert.Equal("1 active", await MembersAsync(first));
        }

        await AssertRejectedAsync(first.ReplaceMemberAsync(2), "has been removed");
        Assert.True(await first.JoinMemberAsync(2));
        await UntilMembersAsync(second, "1 active, 2 active");
        await second.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
    }

    [Fact]
    public async Task Two_learners_take_the_place_of_the_only_voter_in_one_change()
    {
        await using var cluster = new EngineCluster(3);
        EmbeddedEngine first = await StartAsync(cluster, 1);
        await first.Client.PutAsync("a", "1");
        EmbeddedEngine second = await StartAsync(cluster, 2, MemberStatus.Active);
        await StartAsync(cluster, 3, MemberStatus.Active);
        await UntilMembersAsync(second, "1 active, 2 no_vote, 3 no_vote");
        await second.ChangeMembersAsync(promote: [2, 3], remove: [1]);
        Assert.Equal("1", (await second.Client.GetAsync("a"))?.ValueText);
        Assert.Equal("2 active, 3 active", await MembersAsync(second));
    }

    [Fact]
    public async Task An_impossible_membership_change_is_rejected_with_the_reason_and_changes_nothing()
    {
        await using var cluster = new EngineCluster(3) { RequestTimeout = TimeSpan.FromSeconds(5) };
        EmbeddedEngine first = await StartAsync(cluster, 1);
        EmbeddedEngine second = await StartAsync(cluster, 2, MemberStatus.ReadOnly);
        await UntilMembersAsync(second, "1 active, 2 read_only");
        Assert.False(await first.JoinMemberAsync(2, cluster.EndpointOf(2)));
        await AssertRejectedAsync(first.PromoteMemberAsync(2), "read-only");
        await AssertRejectedAsync(first.TransferLeadershipAsync(2), "cannot become the leader");
        await AssertRejectedAsync(first.RemoveMemberAsync(1), "Too few voters");
        await AssertRejectedAsync(first.RemoveMemberAsync(7), "not a member");
        await AssertRejectedAsync(first.ChangeMembersAsync([2], [2]), "distinct node IDs");
        await AssertRejectedAsync(first.JoinMemberAsync(3, cluster.EndpointOf(2)), "is the address of node 2");
        await AssertRejectedAsync(first.JoinMemberAsync(2, cluster.EndpointOf(3)), "is already a member");
        await AssertRejectedAsync(first.JoinMemberAsync(3, cluster.EndpointOf(3)), "does not respond to the leader");

        await StartAsync(cluster, 3, asNode: 2, change: options => options.Cluster.DbRootDir += "-other");
        await UntilLoggedAsync(cluster, EngineLog.TransportCategory, "another process is already running as node 2");
        await UntilLoggedAsync(cluster, EngineLog.TransportCategory, "another node is running with that ID");
        Assert.Equal("1 active, 2 read_only", await MembersAsync(first));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_member_comes_back_at_another_address_with_its_data_or_without(bool isWiped)
    {
        await using var cluster = new EngineCluster(4);
        for (int node = 1; node <= 3; node++) await StartAsync(cluster, node);
        await UntilMembersAsync(cluster.Engines[2]!, "1 active, 2 active, 3 active");
        await cluster.StopNodeAsync(3);
        if (isWiped) Wipe(cluster, 3);
        EmbeddedEngine moved = await StartAsync(cluster, 4, asNode: 3);
        EmbeddedEngine first = cluster.Engines[0]!;
        await first.TransferLeadershipAsync(1);
        await (isWiped ? first.ReplaceMemberAsync(3) : first.JoinMemberAsync(3, cluster.EndpointOf(4)));

        await cluster.StopNodeAsync(2);
        await moved.Client.PutAsync("a", "1");
        Assert.Equal(cluster.EndpointOf(4), (await moved.GetStatusAsync()).Members[2].Address);
    }

    [Fact]
    public async Task An_admin_request_that_a_removed_node_cannot_deliver_does_not_advise_a_recovery()
    {
        await using var cluster = new EngineCluster(2) { RequestTimeout = TimeSpan.FromSeconds(2) };
        EmbeddedEngine first = await cluster.StartNodeAsync(1), second = await cluster.StartNodeAsync(2);
        await first.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        await Waiting.UntilAsync(async () => await Record.ExceptionAsync(() => first.RemoveMemberAsync(2)) is null);
        await Waiting.UntilAsync(() => second.MembershipState == "removed");
        await cluster.StopNodeAsync(1);

        var failure = await Assert.ThrowsAnyAsync<DEngineException>(() => second.JoinMemberAsync(2));
        Assert.Contains("Node 2 is not a member", failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("recover", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_learner_that_makes_no_progress_is_removed_and_the_reason_is_logged()
    {
        await using var cluster = new EngineCluster(2, options => options.Promotion.StaleLearnerThresholdSeconds = 1);
        await StartAsync(cluster, 1, change: options => options.Cluster.InitialCluster = Listed(cluster, 2, 2, MemberStatus.Promotable));
        await UntilLoggedAsync(cluster, EngineLog.RolesCategory, "Removing learner 2: it has made no progress");
        await UntilMembersAsync(cluster.Any, "1 active");
    }

    [Fact]
    public async Task The_first_node_serves_nothing_when_it_has_lost_its_data_and_its_file_lists_only_itself()
    {
        await using var cluster = new EngineCluster(3);
        for (int node = 1; node <= 3; node++) await StartAsync(cluster, node);
        foreach (EmbeddedEngine engine in cluster.Running) await UntilMembersAsync(engine, "1 active, 2 active, 3 active");
        await UntilLoggedAsync(cluster, EngineLog.EngineCategory, "The cluster has grown");
        await cluster.StopNodeAsync(1);
        Wipe(cluster, 1);
        EmbeddedEngine wiped = await StartAsync(cluster, 1);
        await Waiting.UntilAsync(() => wiped.MembershipState != EngineStatus.MemberStanding);
        await Assert.ThrowsAsync<NotReadyException>(() => wiped.Client.PutAsync("a", "1").AsTask());
    }

    [Fact]
    public async Task A_wiped_founder_detects_silent_nodes_that_connected_before_it_formed_a_cluster()
    {
        await using var cluster = new EngineCluster(3);
        await StartAsync(cluster, 1);
        for (int node = 2; node <= 3; node++)
            await (await StartAsync(cluster, node, MemberStatus.ReadOnly)).WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        for (int node = 1; node <= 3; node++) await cluster.StopNodeAsync(node);
        Wipe(cluster, 1);
        EmbeddedEngine wiped = await StartAsync(cluster, 1, change: options => options.Replication.HeartbeatIntervalMs = 290);

        // These nodes are learners according to their logs and voters according to their files, so they neither campaign nor ask to join.
        for (int node = 2; node <= 3; node++) await cluster.StartNodeAsync(node);
        await EngineCluster.UntilAsync(async () => (await wiped.GetReadinessAsync()).Reason?.Contains("dengine replace 1", StringComparison.Ordinal) == true);
    }

    private static Task<EmbeddedEngine> StartAsync(
        EngineCluster cluster, int place, MemberStatus status = MemberStatus.Promotable, int? asNode = null, Action<DEngineOptions>? change = null) =>
        cluster.StartNodeAsync(place, options =>
        {
            options.Cluster.NodeId = (uint)(asNode ?? place);
            options.Cluster.InitialCluster = Listed(cluster, place, asNode ?? place, status);
            change?.Invoke(options);
        });

    private static ClusterMember[] Listed(EngineCluster cluster, int place, int node, MemberStatus status)
    {
        var first = new ClusterMember { Id = 1, Address = cluster.EndpointOf(1) };
        return node == 1 ? [first] : [first, new() { Id = (uint)node, Address = cluster.EndpointOf(place), Role = MemberRole.Learner, Status = status }];
    }

    private static void Wipe(EngineCluster cluster, int node) =>
        Directory.Delete(Path.Combine(cluster.OptionsOf(node).Cluster.DbRootDir, $"{node}"), recursive: true);

    private static async Task AssertRejectedAsync(Task request, string reason) =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<InvalidRequestException>(() => request)).Message, StringComparison.Ordinal);

    private static async Task<string> MembersAsync(EmbeddedEngine engine) =>
        string.Join(", ", (await engine.GetStatusAsync()).Members.Select(member => $"{member.Id} {member.Status}"));

    private static Task UntilMembersAsync(EmbeddedEngine engine, string members) => Waiting.UntilAsync(async () => await MembersAsync(engine) == members);

    private static Task UntilLoggedAsync(EngineCluster cluster, string category, string text) =>
        Waiting.UntilAsync(() => cluster.Loggers.LinesOf(category).Any(line => line.Contains(text, StringComparison.Ordinal)));
}
