using DEngine.Core.Members;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.Tests.Nodes.Scripted;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Quotas;

namespace DEngine.Core.Tests.Nodes;

/// <summary>Tests the leader of three nodes, whose followers acknowledge only when the test makes them.</summary>
public sealed class QuotaCheckTests
{
    private readonly ScriptedNode _leader = new(
        members: new Membership(ScriptedNode.Voters(3).Members.ToArray(), level: FeatureLevel.Fifth),
        change: start => start with { StateMachine = new KeyValueStore() });

    private readonly ulong _session;
    private ulong _token;

    public QuotaCheckTests()
    {
        _leader.Elect();
        _leader.Acknowledge();
        _leader.Node.SubmitCommand(0, EntryKind.RegisterSession, default, _leader.Now);
        _leader.Acknowledge();
        Assert.True(SessionReply.TryReadSessionId(_leader.Replies[0], out _session));
    }

    [Fact]
    public void A_write_waits_while_those_in_flight_may_use_up_its_quota_and_is_rejected_once_they_have()
    {
        Limit(keys: 1);
        Assert.Equal(RejectionCause.QuotaUndecided, Put("a/1", sequence: 1));
        Assert.Null(Put("b/1", sequence: 2));
        _leader.Acknowledge();

        Assert.Null(Put("a/1", sequence: 1));
        Assert.Equal(RejectionCause.QuotaUndecided, Put("a/2", sequence: 3));
        _leader.Acknowledge();
        Assert.Equal(RejectionCause.KeysQuota, Put("a/2", sequence: 3));
    }

    [Fact]
    public void No_quota_rejects_the_retry_of_an_applied_write()
    {
        Put("a/1", sequence: 1);
        Submit(new StoreCommand.Transact(Txn.Do(Txn.Delete("a/1"))).Encode().Fill(_session, 2, 0));
        Limit(keys: 0);
        _leader.Acknowledge();

        Assert.Equal(RejectionCause.KeysQuota, Put("a/1", sequence: 3));
        Assert.Null(Put("a/1", sequence: 1));
        _leader.Acknowledge();
        Assert.Equal(_leader.Replies[1], _leader.Replies[_token]);
        Assert.Equal([true, false], new ulong[] { 1, 3 }.Select(sequence => _leader.Node.IsRetry(PayloadOf("a/1", sequence).Span, "user")));
    }

    [Fact]
    public void A_key_that_is_deleted_and_put_again_keeps_its_place_in_the_quota()
    {
        Limit(keys: 2);
        _leader.Acknowledge();
        Put("a/1", sequence: 1);
        _leader.Acknowledge();
        Submit(new StoreCommand.Transact(Txn.Do(Txn.Delete("a/1"))).Encode().Fill(_session, 2, 0));
        long deletion = _leader.Raft.Log.LastIndex;
        Assert.Null(Put("a/1", sequence: 3));
        Assert.Null(Put("a/2", sequence: 4));

        _leader.PumpAndPersist();
        _leader.Receive(2, new AppendAccepted(_leader.Raft.Term, _leader.Raft.Log[deletion].Position, _leader.Raft.Round));
        _leader.Pump();

        Assert.Equal(RejectionCause.QuotaUndecided, Put("a/3", sequence: 5));
        _leader.Acknowledge();
        Assert.Equal(RejectionCause.KeysQuota, Put("a/3", sequence: 5));
    }

    private void Limit(long keys) => Submit(QuotaCommand.Encode(new Quota(QuotaKind.Prefix, "a/") { Keys = keys }).Fill(0, 0, 0));

    private ReadOnlyMemory<byte> PayloadOf(string key, ulong sequence) =>
        new StoreCommand.Transact(Txn.Do(Txn.Put(key, "v"))).Encode().Fill(_session, sequence, 0);

    private RejectionCause? Put(string key, ulong sequence) => Submit(PayloadOf(key, sequence));

    /// <returns>The cause of the rejection, or null if the command has entered the log.</returns>
    private RejectionCause? Submit(ReadOnlyMemory<byte> payload)
    {
        _leader.Node.SubmitCommand(++_token, EntryKind.Command, payload, _leader.Now);
        return _leader.Commands[^1].Token == _token ? RejectionCodec.CauseIn(_leader.Commands[^1].Status, _leader.Replies[_token]) : null;
    }
}
