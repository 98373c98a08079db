using DEngine.Core.EventLoop;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Runtime.Tests.EventLoop;

public sealed class ReplyTableTests
{
    private readonly ReplyTable _table = new();
    private readonly Caller _caller = new();

    [Fact]
    public void Each_response_reaches_its_caller_and_its_slot_is_reused()
    {
        ulong[] tokens = AddEachKind();
        Assert.Equal([0UL, 1UL, 2UL], tokens);
        _table.OnCommandResult(tokens[0], CommandStatus.Overloaded, NodeId.None, default);
        _table.OnReadResult(tokens[2], ReadStatus.Ready, 1);
        Assert.Equal(1, _table.Count);

        var other = new Caller();
        Assert.Equal([2UL, 0UL, 3UL], Enumerable.Range(8, 3).Select(id => _table.Add(InboxKind.Command, other, (ulong)id)).ToArray());
        _table.OnOperationResult(tokens[1], OperationOutcome.Applied, default);
        _table.OnCommandResult(0, CommandStatus.Unknown, NodeId.None, default);
        Assert.Equal(["command 7 Overloaded", "read Ready", "operation Applied"], _caller.Received);
        Assert.Equal(["command 9 Unknown"], other.Received);
    }

    [Fact]
    public void A_second_response_violates_an_invariant()
    {
        _caller.Token = _table.Add(InboxKind.Operation, _caller, 0);
        Assert.True(_table.IsWaiting(_caller));
        _table.OnOperationResult(_caller.Token, OperationOutcome.Applied, default);
        Assert.False(_table.IsWaiting(_caller));
        Assert.Throws<InvariantViolationException>(() => _table.OnOperationResult(_caller.Token, OperationOutcome.Applied, default));
    }

    [Fact]
    public void Failing_all_requests_notifies_each_waiting_caller_once_and_writes_get_an_unknown_outcome()
    {
        AddEachKind();
        _table.OnReadResult(_table.Add(InboxKind.Read, new Caller(), 0), ReadStatus.Ready, 1);
        _table.FailAll();
        _table.FailAll();
        Assert.Equal(["command 7 Unknown", "operation Unknown", "read Stopping"], _caller.Received);
        Assert.Equal(0, _table.Count);
    }

    private ulong[] AddEachKind() =>
        [_table.Add(InboxKind.Command, _caller, 7), _table.Add(InboxKind.Operation, _caller, 0), _table.Add(InboxKind.Read, _caller, 0)];
}
