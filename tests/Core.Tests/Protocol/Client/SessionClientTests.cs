using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Tests.Client;

/// <summary>An operation is applied exactly once, or its outcome is reported truthfully (thesis §6.3).</summary>
public sealed class SessionClientTests
{
    private static readonly SessionClientOptions Options = new() { WindowMax = 3, OperationsMax = 8 };
    private readonly ScriptedPort _port = new();
    private readonly SessionClient _client;

    public SessionClientTests()
    {
        _client = new SessionClient(Options, _port, firstAttempt: ulong.MaxValue - 2);
        _port.Client = _client;
    }

    [Fact]
    public void A_session_is_opened_first_and_operations_are_numbered_in_it()
    {
        Submit(1);
        Submit(2);
        Assert.Equal(EntryKind.RegisterSession, Assert.Single(_port.Sent).Kind);
        _port.RespondToLast(CommandStatus.Applied);
        Assert.Equal((100UL, 1UL, 1UL), _port.EnvelopeOf(1));
        Assert.Equal((100UL, 2UL, 1UL), _port.EnvelopeOf(2));
        _port.Respond(_port.Sent[1].Attempt, CommandStatus.Applied);
        Submit(3);
        Assert.Equal((100UL, 3UL, 2UL), _port.EnvelopeOf(3));
        Assert.DoesNotContain(_port.Sent, sent => sent.Attempt == 0);
    }

    [Theory]
    [InlineData(CommandStatus.NoLeader)]
    [InlineData(CommandStatus.Unknown)]
    [InlineData(CommandStatus.SessionWindowExceeded)]
    internal void An_operation_is_retried_with_the_same_sequence_number_until_it_is_applied(CommandStatus obstacle)
    {
        Open();
        Submit(1);
        for (int i = 0; i < 5; i++)
        {
            _port.RespondToLast(obstacle);
            Tick(Options.RetryInterval * (1 << (obstacle == CommandStatus.Unknown ? i : Math.Min(i, 3))));
        }

        _port.RespondToLast(CommandStatus.Applied);
        Assert.Equal([(1UL, OperationOutcome.Applied)], _port.Completed);
        Assert.All(Enumerable.Range(1, 6), sent => Assert.Equal((100UL, 1UL, 1UL), _port.EnvelopeOf(sent)));
        Assert.Equal(7, _port.Sent.Count);
    }

    [Fact]
    public void An_attempt_without_a_response_is_retried_and_its_late_response_is_ignored()
    {
        Open();
        Submit(1);
        ulong first = _port.Sent[^1].Attempt;
        Tick(Options.AttemptTimeout);
        Assert.Equal(3, _port.Sent.Count);
        _port.Respond(first, CommandStatus.Malformed);
        Assert.Empty(_port.Completed);
        _port.RespondToLast(CommandStatus.Applied);
        _port.RespondToLast(CommandStatus.Applied);
        Assert.Equal([(1UL, OperationOutcome.Applied)], _port.Completed);
    }

    /// <summary>The first attempt's buffer may be in a log by then, because it is not copied on its way there.</summary>
    [Fact]
    public void A_retry_does_not_modify_the_buffer_that_was_already_sent()
    {
        Open();
        Submit(1);
        Submit(2);
        byte[] sent = _port.Sent[2].Payload.ToArray();
        _port.Respond(_port.Sent[1].Attempt, CommandStatus.Applied);
        Tick(Options.AttemptTimeout);
        Assert.Equal((100UL, 2UL, 2UL), _port.EnvelopeOf(3));
        Assert.Equal(sent, _port.Sent[2].Payload.ToArray());
        Assert.Equal(new CommandBuffer(_port.Sent[2].Payload).Span, new CommandBuffer(_port.Sent[3].Payload).Span);
    }

    /// <summary>CONTRACT: an unknown outcome is never reported as "failed".</summary>
    [Theory]
    [InlineData(new CommandStatus[0], OperationOutcome.Unknown)]
    [InlineData(new[] { CommandStatus.NoLeader }, OperationOutcome.NoLeader)]
    [InlineData(new[] { CommandStatus.Unknown }, OperationOutcome.Unknown)]
    [InlineData(new[] { CommandStatus.Unknown, CommandStatus.NoLeader }, OperationOutcome.Unknown)]
    [InlineData(new[] { CommandStatus.Unknown, CommandStatus.Overloaded }, OperationOutcome.Unknown)]
    [InlineData(new[] { CommandStatus.Unknown, CommandStatus.StorageFull }, OperationOutcome.Unknown)]
    internal void At_its_deadline_an_operation_is_NoLeader_only_if_no_attempt_can_have_been_applied(CommandStatus[] responses, OperationOutcome outcome)
    {
        Open();
        Submit(1, TimeSpan.FromSeconds(1));
        for (int i = 0; i < responses.Length; i++)
        {
            if (i > 0) Tick(Options.RetryInterval);
            _port.RespondToLast(responses[i]);
        }

        TimeSpan end = TimeSpan.FromSeconds(1);
        while (_port.Completed.Count == 0)
        {
            Assert.True(_client.NextDeadline <= end, "sleeps past the deadline");
            Tick(_client.NextDeadline!.Value - _port.Now);
            if (_port.Completed.Count == 0 && responses.Length > 0) _port.RespondToLast(responses[^1]);
        }

        Assert.Equal([(1UL, outcome)], _port.Completed);
        Assert.Equal(end, _port.Now);
        Assert.Equal(0, _client.Count);
    }

    [Theory]
    [InlineData(CommandStatus.Overloaded, OperationOutcome.Overloaded)]
    [InlineData(CommandStatus.StorageFull, OperationOutcome.StorageFull)]
    [InlineData(CommandStatus.Malformed, OperationOutcome.Malformed)]
    [InlineData(CommandStatus.SequenceInvalid, OperationOutcome.Unknown)]
    internal void A_rejection_of_the_first_attempt_ends_the_operation(CommandStatus status, OperationOutcome outcome)
    {
        Open();
        Submit(1);
        _port.RespondToLast(status);
        Assert.Equal([(1UL, outcome)], _port.Completed);
    }

    [Fact]
    public void An_operation_rejected_until_memory_is_free_is_retried_and_reported_as_overloaded_only_at_its_deadline()
    {
        Open();
        Submit(1, TimeSpan.FromSeconds(1));
        while (_port.Completed.Count == 0)
        {
            _client.OnResult(
                _port.Sent[^1].Attempt, CommandStatus.Overloaded, new Rejection(CommandStatus.Overloaded, RejectionCause.MemoryInUse).Encode(), _port.Now);
            Tick(_client.NextDeadline!.Value - _port.Now);
        }

        Assert.Equal([(1UL, OperationOutcome.Overloaded)], _port.Completed);
        Assert.Equal(TimeSpan.FromSeconds(1), _port.Now);
    }

    [Fact]
    public void A_put_with_an_unknown_outcome_that_a_full_store_rejects_does_not_block_the_window()
    {
        Open();
        for (ulong id = 1; id <= 3; id++) Submit(id);
        _port.Respond(_port.Sent[1].Attempt, CommandStatus.Unknown);
        Tick(Options.RetryInterval);

        _client.OnResult(
            _port.Sent[^1].Attempt, CommandStatus.StorageFull, new Rejection(CommandStatus.StorageFull, RejectionCause.MemoryBudget).Encode(), _port.Now);

        Assert.Equal([(1UL, OperationOutcome.Unknown)], _port.Completed);
    }

    [Fact]
    public void A_first_attempt_rejected_for_an_evicted_session_starts_again_in_the_next_session()
    {
        Open();
        for (ulong id = 1; id <= 5; id++) Submit(id);
        foreach ((ulong attempt, _, _) in _port.Sent.Skip(1).ToArray()) _port.Respond(attempt, CommandStatus.SessionExpired);
        Assert.Empty(_port.Completed);
        Tick(Options.RetryInterval);
        _port.RespondToLast(CommandStatus.Applied);
        Assert.Equal((101UL, 1UL, 1UL), _port.EnvelopeOf(_port.Sent.Count - 3));
        Assert.Equal((101UL, 3UL, 1UL), _port.EnvelopeOf(_port.Sent.Count - 1));
        foreach ((ulong attempt, _, _) in _port.Sent.TakeLast(3).ToArray()) _port.Respond(attempt, CommandStatus.Applied);
        Assert.Equal([(1UL, OperationOutcome.Applied), (2UL, OperationOutcome.Applied), (3UL, OperationOutcome.Applied)], _port.Completed);
    }

    [Fact]
    public void Each_pending_attempt_in_an_evicted_session_waits_for_its_own_response()
    {
        Open();
        Submit(1);
        Submit(2);
        Submit(3);
        ulong[] attempts = [.. _port.Sent.Skip(1).Select(sent => sent.Attempt)];
        _port.Respond(attempts[1], CommandStatus.SessionExpired);
        _port.Respond(attempts[0], CommandStatus.Applied);
        _port.Respond(attempts[2], CommandStatus.Unknown);
        Assert.Equal([(1UL, OperationOutcome.Applied), (3UL, OperationOutcome.Unknown)], _port.Completed);
        Tick(Options.RetryInterval);
        _port.RespondToLast(CommandStatus.Applied);
        _port.RespondToLast(CommandStatus.Applied);
        Assert.Equal((2UL, OperationOutcome.Applied), _port.Completed[^1]);
        Assert.Equal(0, _client.Count);
    }

    [Fact]
    public void An_operation_that_an_earlier_attempt_may_have_applied_is_unknown_when_its_session_is_gone()
    {
        Open();
        Submit(1);
        Submit(2);
        Tick(Options.AttemptTimeout);
        _port.Respond(_port.Sent[^2].Attempt, CommandStatus.SessionExpired);
        Assert.Equal([(1UL, OperationOutcome.Unknown)], _port.Completed);
        Tick(Options.AttemptTimeout * 2);
        Assert.Equal([(1UL, OperationOutcome.Unknown), (2UL, OperationOutcome.Unknown)], _port.Completed);
        Assert.Equal(0, _client.Count);
    }

    [Fact]
    public void Sessions_that_expire_immediately_are_replaced_with_backoff()
    {
        Open();
        Submit(1);
        Submit(2);
        _port.SynchronousResponse = kind => kind == EntryKind.Command ? CommandStatus.SessionExpired : CommandStatus.Applied;
        _port.Respond(_port.Sent[^1].Attempt, CommandStatus.NoLeader);
        _port.Respond(_port.Sent[^2].Attempt, CommandStatus.NoLeader);
        int before = _port.Sent.Count;
        for (int i = 0; i < 100; i++) Tick(Options.RetryInterval);
        Assert.InRange(_port.Sent.Count - before, 20, 60);
        Assert.Empty(_port.Completed);
        _port.SynchronousResponse = _ => CommandStatus.Applied;
        Tick(Options.RetryInterval * 8);
        Assert.Equal(2, _port.Completed.Count(completed => completed.Outcome == OperationOutcome.Applied));
    }

    [Fact]
    public void An_operation_of_an_expired_session_and_one_with_the_same_sequence_number_in_the_next_session_stay_distinct()
    {
        Open();
        Submit(1);
        Submit(2);
        ulong orphan = _port.Sent[^1].Attempt;
        _port.Respond(_port.Sent[^2].Attempt, CommandStatus.SessionExpired);
        Submit(3);
        Tick(Options.RetryInterval);
        _port.RespondToLast(CommandStatus.Applied);
        Assert.Equal((101UL, 2UL, 1UL), _port.EnvelopeOf(_port.Sent.Count - 1));
        _port.Respond(orphan, CommandStatus.Applied);
        Assert.Equal([(2UL, OperationOutcome.Applied)], _port.Completed);
        _port.Respond(_port.Sent[^1].Attempt, CommandStatus.Applied);
        Assert.Equal((3UL, OperationOutcome.Applied), _port.Completed[^1]);
        Assert.Equal(1, _client.Count);
    }

    [Fact]
    public void The_window_starts_at_the_oldest_pending_operation()
    {
        Open();
        for (ulong id = 1; id <= 5; id++) Submit(id);
        Assert.Equal(4, _port.Sent.Count);
        _port.Respond(_port.Sent[3].Attempt, CommandStatus.Applied);
        Assert.Equal(4, _port.Sent.Count);
        _port.Respond(_port.Sent[1].Attempt, CommandStatus.Applied);
        Assert.Equal(5, _port.Sent.Count);
        _port.Respond(_port.Sent[2].Attempt, CommandStatus.Applied);
        Assert.Equal(6, _port.Sent.Count);
        Assert.Equal((100UL, 5UL, 4UL), _port.EnvelopeOf(5));
    }

    [Fact]
    public void An_operation_over_the_limit_fails_immediately_as_overloaded()
    {
        for (ulong id = 1; id <= 9; id++) Submit(id);
        Assert.Equal([(9UL, OperationOutcome.Overloaded)], _port.Completed);
        Assert.Equal(8, _client.Count);
    }

    [Fact]
    public void Queued_operations_expire_as_NoLeader_at_their_deadline()
    {
        Submit(1, TimeSpan.FromSeconds(5));
        Submit(2, TimeSpan.FromSeconds(1));
        while (_port.Completed.Count < 2)
        {
            _port.RespondToLast(CommandStatus.NoLeader);
            Tick(_client.NextDeadline!.Value - _port.Now);
            if (_port.Completed.Count == 1) Assert.True(_port.Now >= TimeSpan.FromSeconds(1));
        }

        Assert.Equal([(2UL, OperationOutcome.NoLeader), (1UL, OperationOutcome.NoLeader)], _port.Completed);
        Assert.Equal(TimeSpan.FromSeconds(5), _port.Now);
    }

    /// <summary>
    /// Retries at a fixed rate piled up in the queue of a slow leader, and kept eight clients from ever getting a response (seed 155).
    /// </summary>
    [Theory]
    [InlineData(EntryKind.Command)]
    [InlineData(EntryKind.RegisterSession)]
    public void An_attempt_that_may_be_waiting_in_a_leaders_queue_is_retried_with_backoff(EntryKind kind)
    {
        if (kind == EntryKind.Command) Open();
        int before = _port.Sent.Count;
        Submit(1);
        while (_client.NextDeadline is { } next && next < TimeSpan.FromMinutes(1))
        {
            _port.RespondToLast(CommandStatus.Unknown);
            Tick(_client.NextDeadline.Value - _port.Now);
        }

        Assert.All(_port.Sent[before..], sent => Assert.Equal(kind, sent.Kind));
        Assert.InRange(_port.Sent.Count - before, 8, 13);
    }

    [Fact]
    public void A_known_leader_cuts_the_wait_short()
    {
        Open();
        Submit(1);
        _port.RespondToLast(CommandStatus.NoLeader);
        _client.OnLeaderKnown(_port.Now);
        Assert.Equal(_port.Now, _client.NextDeadline);
        Tick(TimeSpan.Zero);
        Assert.Equal(3, _port.Sent.Count);
    }

    /// <summary>
    /// A slow log responds after its client has timed out. If every new connection resent everything, retries alone would keep the log busy (seed
    /// 5694).
    /// </summary>
    [Theory]
    [InlineData(EntryKind.RegisterSession)]
    [InlineData(EntryKind.Command)]
    public void Connections_that_are_lost_again_and_again_do_not_fill_a_leaders_queue(EntryKind kind)
    {
        if (kind == EntryKind.Command) Open();
        Submit(1);
        int before = _port.Sent.Count;
        for (int connection = 0; connection < 100; connection++)
        {
            _port.RespondToLast(CommandStatus.Unknown);
            _client.OnLeaderKnown(_port.Now);
            Tick(TimeSpan.FromMilliseconds(500));
        }

        Assert.InRange(_port.Sent.Count - before, 5, 15);
    }

    [Fact]
    public void Ten_thousand_synchronous_responses_do_not_deepen_the_stack()
    {
        Open();
        _port.SynchronousResponse = _ => CommandStatus.Overloaded;
        _port.AfterCompletion = id =>
        {
            if (id < 10_000) Submit(id + 1);
        };
        Submit(1);
        Assert.Equal(10_000, _port.Completed.Count);
        Assert.InRange(_port.DeepestStack, 1, 200);
    }

    [Fact]
    public void An_operation_that_is_cancelled_just_before_its_session_opens_is_never_sent()
    {
        Submit(1);
        _client.Cancel(1);
        _port.RespondToLast(CommandStatus.Applied);
        Assert.Equal([(1UL, OperationOutcome.NoLeader)], _port.Completed);
        Assert.Single(_port.Sent);
    }

    [Fact]
    public void A_renewal_is_accepted_by_a_full_queue_and_sent_first()
    {
        Open();
        for (ulong id = 10; id < 19; id++) Submit(id);
        _client.Submit(99, new StoreCommand.Renew([7]).Encode(), TimeSpan.FromMinutes(1), _port.Now);

        _port.Respond(_port.Sent[1].Attempt, CommandStatus.Applied);
        _port.RespondToLast(CommandStatus.Applied);

        Assert.Equal([(18UL, OperationOutcome.Overloaded), (10UL, OperationOutcome.Applied), (99UL, OperationOutcome.Applied)], _port.Completed);
    }

    [Fact]
    public void A_renewal_waits_for_no_more_than_32_MiB_of_earlier_commands()
    {
        var client = new SessionClient(new SessionClientOptions { OperationBytesMax = 256 << 20 }, _port, firstAttempt: 1);
        _port.Client = client;
        for (ulong id = 1; id <= 6; id++) client.Submit(id, CommandBuffer.Copy(new byte[8 << 20]), TimeSpan.FromMinutes(1), _port.Now);
        _port.RespondToLast(CommandStatus.Applied);

        client.Submit(99, new StoreCommand.Renew([7]).Encode(), TimeSpan.FromMinutes(1), _port.Now);
        _port.RespondToLast(CommandStatus.Applied);

        Assert.Equal([(99UL, OperationOutcome.Applied)], _port.Completed);
        Assert.Equal(1 + 4 + 1, _port.Sent.Count);
        for (int sent = 1; sent < _port.Sent.Count; sent++) _port.Respond(_port.Sent[sent].Attempt, CommandStatus.Applied);
        Assert.Equal(7, _port.Completed.Count);
    }

    [Fact]
    public void Stop_completes_every_operation_with_its_current_outcome()
    {
        Open();
        for (ulong id = 1; id <= 4; id++) Submit(id);
        _port.Respond(_port.Sent[1].Attempt, CommandStatus.NoLeader);
        _client.Stop(_port.Now);
        Assert.Equal(4, _port.Completed.Count);
        Assert.Contains((1UL, OperationOutcome.NoLeader), _port.Completed);
        Assert.Contains((2UL, OperationOutcome.Unknown), _port.Completed);
        Assert.Contains((4UL, OperationOutcome.NoLeader), _port.Completed);
        Assert.Null(_client.NextDeadline);
    }

    /// <summary>Opens a session with no sequence number used yet. The operation that triggers it expires before it opens.</summary>
    private void Open()
    {
        Submit(0, _port.Now);
        Tick(TimeSpan.Zero);
        _port.RespondToLast(CommandStatus.Applied);
        _port.Completed.Clear();
    }

    private void Submit(ulong id, TimeSpan? deadline = null) =>
        _client.Submit(id, CommandBuffer.Copy([(byte)id]), deadline ?? TimeSpan.FromMinutes(1), _port.Now);

    private void Tick(TimeSpan pass)
    {
        _port.Now += pass;
        _client.Tick(_port.Now);
    }
}
