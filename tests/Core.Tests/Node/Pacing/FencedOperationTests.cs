using DEngine.Core.Orders;
using DEngine.Protocol.Client;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using static DEngine.Core.Tests.Pacing.TimedCluster;

namespace DEngine.Core.Tests.Pacing;

/// <summary>
/// A leader service is application code that runs only on the leader. Its writes are fenced: they carry its term and are accepted only in that
/// term. An admin request that would end the term waits until the service has stopped.
/// </summary>
public sealed class FencedOperationTests
{
    private readonly TimedCluster _cluster = new();

    [Fact]
    public void A_fenced_write_is_accepted_in_its_term_and_in_no_later_one_of_the_same_node()
    {
        (Host first, long term) = (_cluster.Leader, _cluster.Term);
        Assert.Equal(OperationOutcome.Applied, OutcomeOf(first.Put(term)));
        Transfer(_cluster.Follower);
        Assert.Equal(OperationOutcome.NoLeader, OutcomeOf(first.Put(term)));
        Transfer(first);
        Assert.Equal(OperationOutcome.NoLeader, OutcomeOf(first.Put(term)));
        Assert.Equal(OperationOutcome.Applied, OutcomeOf(first.Put(_cluster.Term)));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    [InlineData(false, 5)]
    public void Fenced_writes_in_flight_when_the_term_ends_are_never_forwarded_and_get_accurate_outcomes(bool isCutOff, byte checkMs)
    {
        Host first = _cluster.Leader;
        Call[] calls = first.Burst(400, applyMs: (byte)(5 - checkMs), checkMs, fence: _cluster.Term);
        _cluster.Run(seconds: 0.3);
        first.IsCutOff = isCutOff;
        if (!isCutOff) first.Post(now => first.Node.TransferLeadership(NodeId.None, now));
        _cluster.RunUntil(() => _cluster.Leader is { } next && next != first);
        first.IsCutOff = false;
        _cluster.RunUntilCompleted(calls);
        _cluster.Run(seconds: 3);

        Assert.DoesNotContain(MessageKind.ForwardedCommand, first.Sent);
        Assert.Contains(calls, call => call.Outcome == OperationOutcome.Applied);
        Assert.Contains(calls, call => call.Outcome == OperationOutcome.NoLeader);
        for (int number = 0; number < calls.Length; number++)
        {
            int times = _cluster.Leader.Applied.Count(applied => applied == number);
            if (calls[number].Outcome == OperationOutcome.Unknown) Assert.InRange(times, 0, 1);
            else Assert.Equal(calls[number].Outcome == OperationOutcome.Applied ? 1 : 0, times);
        }
    }

    [Theory]
    [InlineData("transfer")]
    [InlineData("step down")]
    [InlineData("remove")]
    public void An_admin_request_that_takes_leadership_away_ends_the_service_and_waits_for_it(string verb)
    {
        (Host leader, Host asked, object service) = (_cluster.Leader, _cluster.Follower, new object());
        _cluster.RunUntil(() => leader.Node.LeaderServices.Renew(service, _cluster.Now) is not null);
        AdminRequest request = verb switch
        {
            "transfer" => AdminRequest.Transfer(asked.Node.Id),
            "step down" => AdminRequest.StepDown(NodeId.None),
            _ => AdminRequest.Change([], [leader.Node.Id]),
        };
        PendingAdminRequest pending = asked.Node.SubmitOrder(request, _cluster.Now + RequestTimeout);
        _cluster.Run(seconds: 3);
        Assert.True(leader.Node.Raft.IsLeader);
        Assert.Null(leader.Node.LeaderServices.Renew(service, _cluster.Now));
        Assert.Equal(OperationOutcome.Applied, OutcomeOf(leader.Put(_cluster.Term)));

        leader.Node.LeaderServices.OnEnded(service);
        _cluster.RunUntil(() => pending.Result is not null);
        Assert.Equal(AdminStatus.Done, pending.Result!.Value.Answer.Status);
        Assert.False(leader.Node.Raft.IsLeader);
    }

    [Fact]
    public void A_service_may_run_again_when_the_admin_request_has_been_given_up()
    {
        (Host leader, object service) = (_cluster.Leader, new object());
        _cluster.RunUntil(() => leader.Node.LeaderServices.Renew(service, _cluster.Now) is not null);
        PendingAdminRequest pending = leader.Node.SubmitOrder(AdminRequest.StepDown(NodeId.None), _cluster.Now + TimeSpan.FromSeconds(1));
        _cluster.RunUntil(() => pending.Result is not null);
        Assert.Equal(new AdminResult(new AdminResponse(AdminStatus.Busy), MayHaveActed: false), pending.Result);

        _cluster.Run(seconds: 3);
        Assert.NotNull(leader.Node.LeaderServices.Renew(service, _cluster.Now));
    }

    private OperationOutcome? OutcomeOf(Call call)
    {
        _cluster.RunUntilCompleted(call);
        return call.Outcome;
    }

    private void Transfer(Host to)
    {
        Host from = _cluster.Leader;
        from.Post(now => from.Node.TransferLeadership(to.Node.Id, now));
        _cluster.Run(seconds: 0.5);
        Assert.Same(to, _cluster.Leader);
    }
}
