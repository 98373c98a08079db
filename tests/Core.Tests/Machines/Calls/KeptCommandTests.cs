using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;

namespace DEngine.Core.Tests.Calls;

/// <summary>
/// The outcome of a call to an external system is applied only once (U12). If the handler of a timer or of a call's result throws, its command
/// is kept as a failed command, which an operator can retry or drop (U13).
/// </summary>
public sealed class KeptCommandTests
{
    private readonly Shop _shop = new();
    private readonly TestLog _log;

    public KeptCommandTests() => _log = new TestLog(_shop, new ServiceTime(TimeSpan.Zero, 1));

    private ServiceData Data => _log.Core.Applied;

    [Fact]
    public void A_response_to_an_earlier_call_or_from_another_lineage_does_not_end_the_call_that_has_its_key()
    {
        Send(new Order(1));
        PendingCall first = Data.PendingCalls.All[0];
        _log.Apply(first.EndAs(CallOutcome.Unknown));
        Send(new Order(1));
        PendingCall second = Data.PendingCalls.All[0];

        Assert.True(_log.Apply(ResponseTo(first)).IsTooLate);
        Assert.True(_log.Apply(ResponseTo(second with { Id = second.Id with { Origin = second.Id.Origin + 1 } })).IsTooLate);
        Assert.False(_log.Apply(ResponseTo(second)).IsTooLate);
        Assert.True(_log.Apply(ResponseTo(second)).IsTooLate);
        Assert.Equal(["1 Unknown", "1 Answered r"], _shop.State.Results);
    }

    [Fact]
    public void A_result_that_throws_keeps_its_key_and_its_response_until_a_retry_succeeds()
    {
        Send(new Order(1));
        Send(new Break(true));
        Assert.Throws<KeyNotFoundException>(() => _log.Apply(ResponseTo(Data.PendingCalls.All[0])));
        Assert.Throws<InvalidOperationException>(() => Send(new Order(1)));
        FailedCommand failed = Assert.Single(Data.Failed);
        Assert.Throws<KeyNotFoundException>(() => _log.Apply(new ServiceCommand.Resolve(failed.Index, IsRetry: true)));
        Send(new Break(false));

        Assert.True(_log.Apply(new ServiceCommand.Resolve(failed.Index, IsRetry: false)).IsTooLate);
        _log.Apply(new ServiceCommand.Resolve(Assert.Single(Data.Failed).Index, IsRetry: true));
        Assert.Equal(["1 Answered r"], _shop.State.Results);
        Assert.Empty(Data.Failed);
    }

    [Fact]
    public void A_result_that_an_operator_skips_is_kept_too()
    {
        Send(new Order(1));
        _log.Core.Skip(new ApplyContext(100), ResponseTo(Data.PendingCalls.All[0]).EncodeBody());
        _log.Apply(new ServiceCommand.Resolve(100, IsRetry: true));
        Assert.Equal(["1 Answered r"], _shop.State.Results);
    }

    [Fact]
    public void A_failed_timer_is_retried_or_dropped_unless_the_service_has_replaced_or_cancelled_it()
    {
        FailTimers("retried", "dropped", "replaced", "cancelled");
        Send(new Break(false));
        Send(new Offer("replaced", TimeSpan.FromDays(1)));
        Send(new Withdraw("cancelled"));
        Assert.Equal(["retried", "dropped"], Data.Failed.Select(failed => failed.Command.Key));

        foreach (FailedCommand failed in Data.Failed) _log.Apply(new ServiceCommand.Resolve(failed.Index, IsRetry: failed.Command.Key == "retried"));
        Assert.Equal("retried", Assert.IsType<Closed>(Assert.Single(_log.Events)).Name);
        Assert.Empty(Data.Failed);
    }

    [Fact]
    public void Beyond_their_bound_the_oldest_failed_timers_are_dropped_and_counted()
    {
        _log.Core.FailedTimerBytesMax = 800;
        FailTimers("a", "b", "c", "d", "e");
        Send(new Break(false));
        Assert.Equal(["d", "e"], Data.Failed.Select(failed => failed.Command.Key));
        Assert.Equal(3, Data.DroppedTimers);
    }

    [Fact]
    public void Below_the_fifth_level_nothing_is_kept_that_an_older_release_could_not_read()
    {
        Send(new Offer("sale"));
        Send(new Break(true));
        var context = new ApplyContext(10, Time: TimeSpan.FromHours(1)) { Level = FeatureLevel.Fourth, Version = 1, DateMs = 1 };
        foreach (ServiceCommand entry in new ServiceCommand[]
        {
            new ServiceCommand.Fire(),
            EntryOf(new Order(1)),
            EntryOf(new Offer("dated", Date: DateTimeOffset.MaxValue)),
        })
        {
            var reply = new ArrayBufferWriter<byte>();
            _log.Core.Apply(context, entry.EncodeBody(), reply);
            Assert.Equal(ServiceStatus.Failed, ServiceReply.StatusIn(reply.WrittenSpan));
        }

        Assert.Equal((0, 0, 0), (Data.Failed.Count(), Data.PendingCalls.Count, Data.Timers.Count));
    }

    private static ServiceCommand.EndCall ResponseTo(PendingCall call) => call.EndAs(CallOutcome.Answered, """{"Number":"r"}"""u8.ToArray());

    private ServiceCommand.Call EntryOf(object command) =>
        new(command.GetType().Name, "", _log.Core.Messages.Find(command.GetType())!.Format.Write(command, "command"), IsRemote: false);

    private void Send(object command) => _log.Apply(EntryOf(command));

    private void FailTimers(params string[] names)
    {
        Send(new Break(true));
        foreach (string name in names)
        {
            Send(new Offer(name));
            Assert.Throws<KeyNotFoundException>(() => _log.Advance(TimeSpan.FromSeconds(1), withTimers: true));
        }
    }
}
