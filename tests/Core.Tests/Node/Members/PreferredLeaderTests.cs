using DEngine.Core.Orders;
using DEngine.Protocol.Log;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.AdminRequests;

/// <summary>Leadership moves to a healthy preferred voter, and only rarely if that does not last (E7). n1 leads at first.</summary>
public sealed class PreferredLeaderTests
{
    private static readonly NodeId N1 = new(1), N2 = new(2), N3 = new(3);

    [Fact]
    public void Leadership_moves_to_a_preferred_voter_after_ten_healthy_seconds_and_stays_there()
    {
        AddressedCluster cluster = Preferring(3, 2);
        cluster.Run(seconds: 7);
        Assert.Equal((N1, PreferenceStatus.Waiting), (LeaderOf(cluster), StatusOf(cluster, N3)));
        cluster.Run(seconds: 5);
        Assert.Equal(N3, LeaderOf(cluster));
        cluster.Run(seconds: 60);
        Assert.Equal((N3, 1), (LeaderOf(cluster), Attempts(cluster)));
    }

    [Fact]
    public void A_preferred_leader_keeps_leading_wherever_it_is_in_the_list()
    {
        AddressedCluster cluster = Preferring(2, 1);
        cluster.Run(seconds: 30);
        Assert.Equal((N1, 0), (LeaderOf(cluster), Attempts(cluster)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_with_a_full_disk_is_passed_over_until_it_has_space(bool hasFormOfPreviousRelease)
    {
        AddressedCluster cluster = Preferring(2);
        for (int i = 0; i < 60; i++)
        {
            var notice = new MemoryNotice(cluster[1].Raft.Term, 1 << 30, 1 << 20, false, false, false);
            notice = hasFormOfPreviousRelease ? notice with { Bytes = notice.Bytes + 1, IsOutgrown = true } : notice with { IsDiskFull = true };
            cluster.Deliver(from: 2, to: 1, notice);
            cluster.Run(seconds: 0.5);
        }

        Assert.Equal((N1, PreferenceStatus.DiskFull), (LeaderOf(cluster), StatusOf(cluster, N2)));
        cluster.Run(seconds: 13);
        Assert.Equal(N2, LeaderOf(cluster));
    }

    [Fact]
    public void A_node_whose_disk_hangs_is_passed_over_although_it_lacks_only_one_entry()
    {
        AddressedCluster cluster = Preferring(2);
        cluster[2].DiskHangs = true;
        Assert.True(cluster[1].Raft.Propose(EntryKind.Noop, default, cluster.Now, out _));
        cluster.Run(seconds: 20);
        Assert.Equal((PreferenceStatus.Behind, 0), (StatusOf(cluster, N2), Attempts(cluster)));
    }

    [Fact]
    public void A_node_that_never_stays_up_for_ten_seconds_causes_no_transfer()
    {
        AddressedCluster cluster = Preferring(2);
        for (int flap = 0; flap < 10; flap++) Flap(cluster, upSeconds: 8);
        Assert.Equal((N1, 0), (LeaderOf(cluster), Attempts(cluster)));
    }

    [Fact]
    [Trait("Size", "Medium")]
    public void A_node_that_fails_every_half_minute_gets_leadership_only_a_few_times_in_half_an_hour()
    {
        AddressedCluster cluster = Preferring(2);
        for (int flap = 0; flap < 60; flap++) Flap(cluster, upSeconds: 25);
        Assert.InRange(Attempts(cluster), 3, 14);
    }

    [Fact]
    [Trait("Size", "Medium")]
    public void Lists_that_disagree_soon_cause_only_rare_transfers()
    {
        var cluster = AddressedCluster.With(voters: 3, (id, options) => options with { PreferredLeaders = [id == N1 ? N2 : N1] });
        cluster.Run(seconds: 1300);
        int early = Attempts(cluster);
        cluster.Run(seconds: 1200);
        Assert.InRange(early, 4, 14);
        Assert.InRange(Attempts(cluster) - early, 0, 2);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(3)]
    public void A_transfer_request_suspends_the_preference_for_the_configured_time(uint target)
    {
        var cluster =
            AddressedCluster.With(voters: 3, (_, options) => options with { PreferredLeaders = [N1], PreferenceSuspension = TimeSpan.FromMinutes(1) });
        if (target == 1) Assert.Equal(AdminStatus.Done, cluster.SubmitAdminRequest(at: 1, AdminRequest.Transfer(N2)).Answer.Status);
        AdminRequest request = target == 0 ? AdminRequest.StepDown(NodeId.None) : AdminRequest.Transfer(new NodeId(target));
        Assert.Equal(AdminStatus.Done, cluster.SubmitAdminRequest(at: 2, request).Answer.Status);
        cluster.Run(seconds: 58);
        Assert.Equal(target == 1 ? PreferenceStatus.Preferred : PreferenceStatus.Suspended, StatusOf(cluster, N1));
        cluster.Run(seconds: 3);
        Assert.Equal(N1, LeaderOf(cluster));
    }

    [Fact]
    public void A_node_that_steps_down_before_it_stops_neither_suspends_the_preference_nor_gets_leadership_back()
    {
        AddressedCluster cluster = Preferring(1);
        PendingAdminRequest request = cluster[1].Node.StepDownBeforeStop(cluster.Now + TimeSpan.FromSeconds(5));
        cluster.Run(seconds: 1);
        Assert.Equal((AdminStatus.Done, false), (request.Result?.Answer.Status, cluster[1].Raft.IsLeader));
        cluster.Run(seconds: 30);
        Assert.Equal(0, Attempts(cluster));
        Assert.DoesNotContain(cluster[2].Events.Concat(cluster[3].Events), happened => happened is PreferenceSuspended);
    }

    [Fact]
    public void Leader_services_stop_before_the_transfer()
    {
        AddressedCluster cluster = Preferring(2);
        LeaderServices services = cluster[1].Node.LeaderServices;
        object service = new();
        for (int i = 0; i < 20 && services.Renew(service, cluster.Now) is null; i++) cluster.Run(seconds: 0.1);
        cluster.Run(seconds: 20);
        Assert.Equal((N1, null), (LeaderOf(cluster), services.Renew(service, cluster.Now)));
        services.OnEnded(service);
        cluster.Run(seconds: 0.5);
        Assert.Equal(N2, LeaderOf(cluster));
    }

    [Fact]
    public void Every_node_warns_once_about_an_unknown_id_and_a_learner_is_not_chosen()
    {
        AddressedCluster cluster = Preferring(4, 9);
        cluster.StartLearner(4);
        cluster.Run(seconds: 30);
        Assert.Equal((N1, PreferenceStatus.NotVoter), (LeaderOf(cluster), StatusOf(cluster, new NodeId(4))));
        Assert.All<uint>([1, 2, 3], id => Assert.Single(cluster[id].Events, happened => happened is PreferredLeaderUnknown { Node.Value: 9 }));
    }

    private static AddressedCluster Preferring(params uint[] ids) =>
        AddressedCluster.With(voters: 3, (_, options) => options with { PreferredLeaders = [.. ids.Select(id => new NodeId(id))] });

    private static void Flap(AddressedCluster cluster, int upSeconds)
    {
        cluster[2].IsCutOff = true;
        cluster.Run(seconds: 5);
        cluster[2].IsCutOff = false;
        cluster.Run(upSeconds);
    }

    private static NodeId LeaderOf(AddressedCluster cluster) => cluster[1].Raft.Leader;

    private static PreferenceStatus StatusOf(AddressedCluster cluster, NodeId member) =>
        cluster[LeaderOf(cluster).Value].Node.Preference.StatusOf(member, cluster.Now).Status;

    private static int Attempts(AddressedCluster cluster) =>
        new uint[] { 1, 2, 3 }.Sum(id => cluster[id].Events.Count(happened => happened is MovingToPreferredLeader));
}
