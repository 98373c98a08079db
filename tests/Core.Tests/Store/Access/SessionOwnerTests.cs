using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.StateMachine.Access;

/// <summary>A session belongs to its user alone, and still replies to a retry after the permission is revoked.</summary>
public sealed class SessionOwnerTests
{
    private readonly Applier _applier = new(new KeyValueStore(), new());
    private readonly CallerMark _owner, _other;
    private ulong _session;
    private byte[] _reply = [];

    public SessionOwnerTests()
    {
        Change(new(AccessAction.AddUser, "root"));
        _other = new CallerMark(CallerKind.SessionOwner, _applier.AppliedIndex);
        Change(new(AccessAction.AddUser, "owner"));
        _owner = new CallerMark(CallerKind.SessionOwner, _applier.AppliedIndex);
        Change(new(AccessAction.GrantRole, "root", "root"));
        Change(new(AccessAction.GrantRole, "owner", "root"));
        Change(new(AccessAction.Enable));
        Apply(EntryKind.RegisterSession, _owner.PrependTo([]).Span.ToArray());
        Assert.True(SessionReply.TryReadSessionId(_reply, out _session));
    }

    [Fact]
    public void Another_caller_gets_no_remembered_reply_and_cannot_use_or_close_the_session()
    {
        Assert.Equal(ApplyStatus.Applied, Send(_owner, 1, Put()));
        byte[] first = _reply;
        foreach (CallerMark otherCaller in new[] { _other, default })
        {
            Assert.Equal(ApplyStatus.SessionExpired, Send(otherCaller, 1, Put()));
            Assert.Equal(ApplyStatus.SessionExpired, Send(otherCaller, 2, Put(), acknowledgedBelow: 2));
            Assert.Equal(ApplyStatus.SessionExpired, Send(otherCaller, SessionEnvelope.ClosingSequence, []));
        }

        Assert.Equal(ApplyStatus.Duplicate, Send(_owner, 1, Put()));
        Assert.Equal(first, _reply);
        Send(_owner, SessionEnvelope.ClosingSequence, []);
        Assert.Equal(0, _applier.SessionCount);
    }

    [Fact]
    public void An_applied_write_is_not_reported_as_denied_when_it_is_retried_after_a_revocation()
    {
        Send(_owner, 1, Put());
        Change(new(AccessAction.RevokeRole, "owner", "root"));
        Send(_owner, 1, Put());
        Assert.Equal(AccessCheckResult.Allowed, AccessRejection.In(_reply));
        Send(_owner, 2, Put());
        Assert.Equal(AccessCheckResult.Denied, AccessRejection.In(_reply));
    }

    [Theory]
    [InlineData(1ul, 0ul)]
    [InlineData(2ul, 0ul)]
    [InlineData(900ul, 900ul)]
    [InlineData(SessionEnvelope.ClosingSequence, 0ul)]
    public void A_caller_that_no_node_has_checked_neither_reads_nor_changes_a_nodes_session(ulong sequence, ulong acknowledgedBelow)
    {
        OpenAsNode();
        Send(CallerMark.Trusted, 1, Put());
        byte[] first = _reply;

        Send(default, sequence, sequence == SessionEnvelope.ClosingSequence ? [] : Put(), acknowledgedBelow);

        Assert.NotEqual(first, _reply);
        Assert.Equal(ApplyStatus.Duplicate, Send(CallerMark.Trusted, 1, Put()));
        Assert.Equal(ApplyStatus.Applied, Send(CallerMark.Trusted, 2, Put()));
        Assert.Equal(AccessCheckResult.Allowed, AccessRejection.In(_reply));
    }

    [Fact]
    public void A_write_from_before_authentication_was_enabled_gets_its_reply_when_it_is_retried()
    {
        Change(new(AccessAction.Disable));
        OpenAsNode();
        Send(default, 1, Put());
        byte[] first = _reply;
        Change(new(AccessAction.Enable));
        Assert.Equal(ApplyStatus.Duplicate, Send(default, 1, Put()));
        Assert.Equal(first, _reply);
    }

    private void OpenAsNode()
    {
        Apply(EntryKind.RegisterSession, default);
        Assert.True(SessionReply.TryReadSessionId(_reply, out _session));
    }

    private static byte[] Put()
    {
        var put = KeyValueCommand.Put("k"u8, "v"u8);
        byte[] bytes = new byte[put.Size];
        put.Write(bytes);
        return bytes;
    }

    private void Change(AccessCommand command)
    {
        Apply(EntryKind.Command, CallerMark.Trusted.PrependTo(command.Encode().Span).Fill(0, 0, 0));
        Assert.True(StoreReply.TryRead(_reply)!.Succeeded);
    }

    private ApplyStatus Send(CallerMark caller, ulong sequence, byte[] command, ulong acknowledgedBelow = 0) =>
        Apply(EntryKind.Command, (caller == default ? CommandBuffer.Copy(command) : caller.PrependTo(command)).Fill(_session, sequence, acknowledgedBelow));

    private ApplyStatus Apply(EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        var entry = new Entry(new LogPosition(1, _applier.AppliedIndex + 1), kind, payload) { Stamp = new EntryStamp(default, FeatureLevel.Second) };
        ApplyStatus status = _applier.Apply(entry, out ReadOnlySpan<byte> reply);
        _reply = reply.ToArray();
        return status;
    }
}
