using System.Buffers;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class CommandOutcomeCheckerTests
{
    private static readonly byte[] One = Put("a"), Other = Put("b");
    private readonly CommittedStates _states;
    private readonly CommandOutcomeChecker _checker;

    public CommandOutcomeCheckerTests()
    {
        var branches = new CommittedBranches(PlainPlan.Create(), new RunCoverage());
        (_states, _checker) = (branches.Current, new CommandOutcomeChecker(branches));
    }

    [Fact]
    public void A_response_from_the_entry_that_contains_the_command_passes()
    {
        Commit(One);
        Commit(Other);
        _checker.OnApplied("client 0", One, 1);
        _checker.OnApplied("client 1", Other, 2);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(0)]
    public void A_response_from_another_entry_or_from_no_entry_is_detected(long index)
    {
        Commit(One);
        Commit(Other);
        AssertNoticed(() => _checker.OnApplied("client 0", One, index));
    }

    [Fact]
    public void A_command_that_is_both_reported_as_failed_and_applied_is_detected_in_either_order()
    {
        Commit(One);
        AssertNoticed(() => _checker.OnFailed("client 0", One));
        _checker.OnFailed("client 0", Other);
        AssertNoticed(() => Commit(Other));
    }

    [Fact]
    public void A_command_that_its_session_rejects_counts_as_failed_although_it_is_committed()
    {
        _checker.OnFailed("client 0", One);
        Commit(One, session: 77);
    }

    [Fact]
    public void A_reply_that_differs_from_the_model_is_detected()
    {
        Commit(One);
        CommandOutcomeChecker.CheckReply(_states, "client 0", [1, 1, .. BitConverter.GetBytes(1L)], 1);
        Assert.Throws<ViolationException>(() => CommandOutcomeChecker.CheckReply(_states, "client 0", [1, 0, .. BitConverter.GetBytes(1L)], 1));
    }

    [Fact]
    public void A_store_with_the_right_value_but_the_wrong_version_is_detected_however_it_is_read()
    {
        Commit(One);
        Commit(Other);
        var store = new KeyValueStore();
        store.Apply(new(2), Other, new ArrayBufferWriter<byte>());
        store.Publish(2);
        var node = new NodeId(1);
        ReadConsistencyChecker.CheckCounts(_states, node, sessions: 0, store.View());
        Assert.Throws<ViolationException>(() => ReadConsistencyChecker.CheckCounts(_states, node, sessions: 1, store.View()));
        Assert.Throws<ViolationException>(() => ReadConsistencyChecker.CheckValue(_states, node, "k", store.View()));
        Assert.Throws<ViolationException>(() => ReadConsistencyChecker.OnRestored(_states, node, store.View()));
        Assert.Throws<ViolationException>(() => ReadConsistencyChecker.CheckScan(_states, "client 0", "k", 2, []));
    }

    [Fact]
    public void A_command_of_an_unknown_session_may_have_been_applied_up_to_its_own_index_if_no_other_session_is_left()
    {
        Commit(One, session: 77);
        Assert.Equal(BitConverter.GetBytes(1L), _states.At(1).Outcome.Reply);
    }

    private static byte[] Put(string value)
    {
        KeyValueCommand command = KeyValueCommand.Put("k"u8, System.Text.Encoding.UTF8.GetBytes(value));
        var bytes = new byte[command.Size];
        command.Write(bytes);
        return bytes;
    }

    private void Commit(byte[] command, ulong session = 0)
    {
        var envelope = new SessionEnvelope(session, session == 0 ? 0UL : 1UL, 0, command);
        var payload = new byte[envelope.Size];
        envelope.Write(payload);
        var entry = new Entry(new LogPosition(1, _states.LastIndex + 1), EntryKind.Command, payload);
        _states.OnCommitted(entry);
        _checker.OnCommitted(entry);
    }

    private static void AssertNoticed(Action reported) =>
        Assert.StartsWith("CMD ", Assert.Throws<ViolationException>(reported).Message, StringComparison.Ordinal);
}
