namespace DEngine.Hosting.Tests.Handlers;

/// <summary>A handler gets each event at least once and in order, with a key that lets it detect a redelivery (U11).</summary>
public sealed class DeliveryTests
{
    [Fact]
    public async Task After_a_crash_of_the_leader_no_mail_is_missing_and_a_redelivery_has_the_same_key()
    {
        await using var cluster = new TheatreCluster { OnMail = mail => mail.Seat == 20 ? Task.Delay(Timeout.Infinite, mail.Token) : Task.CompletedTask };
        await cluster.StartAsync(3);
        await cluster.BuyAsync([.. Enumerable.Range(1, 30)]);
        Mail interrupted = await cluster.UntilCalledAsync(20);
        cluster.OnMail = _ => Task.CompletedTask;
        await cluster.CrashLeaderAsync();
        await cluster.BuyAsync([.. Enumerable.Range(31, 10)]);
        await cluster.UntilCalledAsync(40);
        await cluster.UntilRecordedAsync();

        Mail[] calls = cluster.Calls;
        Assert.True(interrupted.Token.IsCancellationRequested);
        Assert.True(calls.Count(mail => mail.Seat == 20) > 1);
        Assert.Equal(Enumerable.Range(1, 40), calls.Select(mail => mail.Seat).Distinct());
        Assert.Equal(40, calls.DistinctBy(mail => mail.Context.IdempotencyKey).Count());
        Assert.Equal(40, calls.DistinctBy(mail => (mail.Seat, mail.Context.IdempotencyKey, mail.Context.Position, mail.Context.Date)).Count());
        Assert.InRange(calls[0].Context.Date, DateTimeOffset.UtcNow.AddMinutes(-10), DateTimeOffset.UtcNow.AddSeconds(1));
    }

    [Fact]
    public async Task A_graceful_stop_records_the_handler_call_that_it_waited_for_so_the_event_is_not_redelivered()
    {
        // This mail is in flight, and succeeds although its token is cancelled.
        await using var cluster = new TheatreCluster
        {
            OnMail = mail => mail.Seat == 2 ? Task.WhenAny(Task.Delay(Timeout.Infinite, mail.Token)) : Task.CompletedTask,
        };
        await cluster.StartAsync(1);
        await cluster.BuyAsync(1, 2, 3);
        await cluster.UntilCalledAsync(2);
        await cluster.Nodes.StartNodeAsync(1);
        await cluster.UntilCalledAsync(3);

        Assert.Equal([1, 2, 3], cluster.Calls.Select(mail => mail.Seat));
    }

    [Fact]
    public async Task After_a_restore_a_pending_event_keeps_its_key_and_a_new_event_reuses_no_earlier_key()
    {
        await using var cluster = new TheatreCluster { OnMail = _ => throw new IOException("The mail server is down.") };
        await cluster.StartAsync(1);
        await cluster.BuyAsync(1);
        byte[] backup = await cluster.BackUpAsync();
        cluster.OnMail = _ => Task.CompletedTask;
        await cluster.BuyAsync(2);
        Mail lost = await cluster.UntilCalledAsync(2);
        int before = cluster.Calls.Length;

        await cluster.RestoreAsync(backup);
        await cluster.BuyAsync(3);
        Mail added = await cluster.UntilCalledAsync(3);

        Assert.Equal([1, 3], cluster.Calls.Skip(before).Select(mail => mail.Seat));
        Assert.Single(cluster.Calls.Where(mail => mail.Seat == 1).DistinctBy(mail => mail.Context.IdempotencyKey));
        Assert.Equal(lost.Context.Position.Number, added.Context.Position.Number);
        Assert.NotEqual(lost.Context.IdempotencyKey, added.Context.IdempotencyKey);
    }

    [Fact]
    public async Task The_stored_event_limit_rejects_callers_but_not_timers_and_clears_when_the_handler_resumes()
    {
        await using var cluster = new TheatreCluster { BytesMax = 2000, OnMail = _ => throw new IOException("The mail server is down.") };
        await cluster.StartAsync(1);
        await cluster.Seats.SendAsync(new BuyLater(100, DelayMs: 1500));
        await Assert.ThrowsAsync<StorageFullException>(() => cluster.BuyAsync([.. Enumerable.Range(1, 20)]));
        await Waiting.UntilAsync(async () => (await cluster.Seats.QueryAsync(new Sales())).Contains(100));
        Assert.True(
            TheatreCluster.Measure(cluster.Any, "dengine_stored_events_bytes") > TheatreCluster.Measure(cluster.Any, "dengine_stored_events_limit_bytes"));

        cluster.OnMail = _ => Task.CompletedTask;
        await cluster.UntilRecordedAsync();
        await cluster.BuyAsync(200);
        await cluster.UntilCalledAsync(200);
        Assert.Equal(await cluster.Seats.QueryAsync(new Sales()), cluster.Calls.Select(mail => mail.Seat).Distinct());
    }

    [Fact]
    public async Task A_handler_that_sends_a_command_back_to_its_service_is_not_blocked_by_the_stored_event_limit()
    {
        await using var cluster = new TheatreCluster { BytesMax = 2000, OnMail = _ => throw new IOException("The bank is down.") };
        await cluster.StartAsync(1);
        await Assert.ThrowsAsync<StorageFullException>(() => cluster.BuyAsync([.. Enumerable.Range(1, 20)]));
        IReadOnlyList<int> sold = await cluster.Seats.QueryAsync(new Sales());

        cluster.OnMail = mail => mail.Seat < 100
            ? cluster.Seats.SendAsync(new Buy(mail.Seat + 100), mail.Context.IdempotencyKey, mail.Token).AsTask()
            : Task.CompletedTask;
        await cluster.UntilRecordedAsync();
        Assert.Equal([.. sold, .. sold.Select(seat => seat + 100)], await cluster.Seats.QueryAsync(new Sales()));
    }

    [Fact]
    public async Task A_handler_waits_while_its_state_machine_is_halted()
    {
        var sent = new TaskCompletionSource();
        await using var cluster = new TheatreCluster { OnMail = _ => sent.Task };
        await cluster.StartAsync(1);
        await cluster.BuyAsync(1, 2);
        await cluster.UntilCalledAsync(1);
        await Assert.ThrowsAsync<UnknownOutcomeException>(() => cluster.BuyAsync(Theatre.HaltingSeat));
        long index = await cluster.UntilHaltedAsync();
        sent.SetResult();
        for (int i = 0; i < 20; i++) await cluster.Any.Client.PutAsync("goes", "on");
        Assert.DoesNotContain(cluster.Calls, mail => mail.Seat == 2);

        await cluster.Any.SkipCommandAsync(TheatreCluster.Name, index);
        await cluster.UntilCalledAsync(2);
        await cluster.UntilRecordedAsync();
    }
}
