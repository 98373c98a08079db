using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;

namespace DEngine.Core.Tests.Machines;

/// <summary>Covers how one replica of a service applies its entries.</summary>
public sealed class ServiceTests : IDisposable
{
    private static readonly byte[] Prefix = MachineName.ToPrefix("desk");
    private static readonly HandlerId Mailer = new("Mailer", nameof(Noted));

    private Desk _desk = new();
    private StateMachineSet _set;
    private ApplyContext _context = new(0) { Level = FeatureLevel.Fourth, History = 7, DateMs = 1 };

    public ServiceTests() => _set = new StateMachineSet(new KeyValueStore(), new NamedStateMachine("desk", _desk));

    private ServiceCore Core => ((IServiceHolder)_desk).Service;

    private EventLog Events => Core.Published.Events;

    public void Dispose() => _set.Dispose();

    [Fact]
    public void A_timer_fires_once_and_only_after_its_full_delay()
    {
        Send("Remind", """{"Key":"a","Ms":100}""");
        FireAt(100);
        Assert.Empty(_desk.State);
        FireAt(101);
        FireAt(102);
        Assert.Equal(["a"], _desk.State);
    }

    [Fact]
    public void Timers_fire_by_their_time_and_a_key_replaces_or_cancels_one()
    {
        foreach ((string key, int ms) in new[] { ("late", 30), ("moved", 10), ("gone", 5), ("b", 20), ("a", 20), ("moved", 40) })
            Send("Remind", $$"""{"Key":"{{key}}","Ms":{{ms}}}""");
        Assert.Equal(["true", "false"], [Send("Forget", """{"Key":"gone"}""").Text, Send("Forget", """{"Key":"gone"}""").Text]);
        Restore();
        for (int i = 0; i < 6; i++) FireAt(50);
        Assert.Equal(["b", "a", "late", "moved"], _desk.State);
    }

    [Fact]
    public void A_command_that_throws_schedules_and_emits_nothing_and_uses_its_timer_up()
    {
        Assert.Equal(ServiceStatus.Failed, Send("Note", """{"Text":"throw"}""").Status);
        Assert.Equal((0, 0), (Core.Published.Timers.Count, Events.Events.Count));
        Send("Remind", """{"Key":"throw","Ms":0}""");
        Assert.Equal(ServiceStatus.Failed, FireAt(1).Status);
        Assert.Equal((0, 0, 0), (Core.Published.Timers.Count, Events.Events.Count, _desk.State.Count));
    }

    [Fact]
    public void A_reply_that_is_too_long_fails_its_command()
    {
        Assert.Equal(ServiceStatus.Failed, Note(new string('x', NamedStateMachine.ReplyBytesMax)).Status);
        Assert.Empty(_desk.State);
    }

    [Fact]
    public void An_idempotency_key_gives_the_first_reply_to_its_own_user_and_command_alone()
    {
        string first = Send("Draw", """{"Sides":6}""", key: "k").Text;
        Restore();
        Assert.Equal(first, Send("Draw", """{ "Sides": 6, "Tries": 1 }""", key: "k").Text);
        Assert.Equal(ServiceStatus.KeyReused, Send("Draw", """{"Sides":8}""", key: "k").Status);
        _context = _context with { Caller = "ada" };
        Assert.NotEqual(first, Send("Draw", """{"Sides":6}""", key: "k").Text);
        Assert.Equal(2, _desk.State.Count);
    }

    [Fact]
    public void A_handler_may_use_its_key_for_each_type_of_command_and_no_caller_can_take_it()
    {
        Send("Draw", """{"Sides":8}""", key: "k");
        ServiceCommand.Call[] calls = [Call("Draw", """{"Sides":6}""", "k"), Call("Note", """{"Text":"a"}""", "k"), Call("Note", """{"Text":"a"}""", "k")];
        Assert.All(calls, call => Assert.Equal(ServiceStatus.Ok, Apply(call with { IsFromHandler = true }).Status));
        Assert.Equal(["drawn", "drawn", "a"], _desk.State);
    }

    [Fact]
    public void Emit_behaves_the_same_before_and_after_a_restart()
    {
        Note("first");
        ServiceStatus before = Note("untyped").Status;
        Restore();
        Assert.Equal(before, Note("untyped").Status);
    }

    [Fact]
    public void A_timer_that_nothing_would_fire_is_rejected()
    {
        var reply = new ArrayBufferWriter<byte>();
        ((IStateMachine)new Desk()).Apply(_context, Call("Remind", """{"Key":"a","Ms":1}""").Encode([]).Span[1..], reply);
        Assert.Equal(nameof(NotSupportedException), ServiceReply.TryRead(reply.WrittenMemory)?.Text);
    }

    [Fact]
    public void A_caller_leaves_out_an_optional_member_that_an_older_service_may_lack()
    {
        string Write(Draw draw) => System.Text.Json.JsonSerializer.Serialize(draw, ServiceJson.CreateCallerOptions(null));
        Assert.Equal(["""{"Sides":6}""", """{"Sides":6,"Tries":2}"""], [Write(new Draw(6)), Write(new Draw(6, 2))]);
    }

    [Fact]
    public void A_caller_does_not_send_a_derived_object_as_its_base()
    {
        var rejected = Assert.Throws<NotSupportedException>(
            () => System.Text.Json.JsonSerializer.Serialize<Payment[]>([new Card(1, "42")], ServiceJson.CreateCallerOptions(null)));
        Assert.Contains("[JsonDerivedType(typeof(Card)", rejected.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_handler_that_returns_null_as_the_state_fails_its_command()
    {
        Note("kept");
        Assert.Equal(ServiceStatus.Failed, Note("null").Status);
        Assert.Equal(["kept"], _desk.State);
    }

    [Fact]
    public void Idempotency_keys_are_evicted_for_newer_ones_but_never_within_a_minute()
    {
        RememberedKeys calls = RememberedKeys.Empty;
        IdempotencyBounds bounds = IdempotencyBounds.Default;
        byte[] reply = new byte[1 << 20];
        for (int i = 0; i < 40; i++) calls = calls.With(new RememberedKey(KeyOf($"{i}"), 0, TimeSpan.FromSeconds(i), reply), bounds);
        Assert.Equal((40, true), (calls.All.Count, calls.IsFullAt(TimeSpan.FromSeconds(40), bounds)));
        calls = calls.With(new RememberedKey(KeyOf("new"), 0, TimeSpan.FromMinutes(2), reply), bounds);
        Assert.Equal((null, true), (calls.Find(KeyOf("0")), calls.Find(KeyOf("39")) is not null && calls.Bytes <= bounds.BytesMax));

        static string KeyOf(string key) => RememberedKeys.KeyOf(caller: null, key);
    }

    [Fact]
    public void Ids_are_the_same_for_one_entry_and_differ_between_calls_entries_and_lineages()
    {
        string Draw(long index, ulong history)
        {
            var reply = new ArrayBufferWriter<byte>();
            var context = new ApplyContext(index) { Level = FeatureLevel.Fourth, History = history };
            ((IStateMachine)new Desk()).Apply(context, Call("Draw", """{"Sides":6}""").Encode([]).Span[1..], reply);
            return Encoding.UTF8.GetString(reply.WrittenSpan[ServiceReply.HeaderSize..]).Trim('"');
        }

        Assert.Equal(Draw(1, 1), Draw(1, 1));
        Guid[] ids = [.. new[] { Draw(1, 1), Draw(2, 1), Draw(1, 2) }.SelectMany(reply => reply.Split(' ')[..2]).Select(Guid.Parse)];
        Assert.Equal(6, ids.Distinct().Count(id => id.Version == 4));

        // A replay computes ids again, so no release may change them.
        Assert.StartsWith("c01938b4-cf68-446f-aa5a-a3d023b7f4af ed6a", Draw(1, 1), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Nothing", "{}", "no such message")]
    [InlineData("Forget", """{"Key":"a"}""", "no such message")]
    [InlineData("Ring", """{"Key":"a"}""", "no such message")]
    [InlineData("Note", "{}", "Text")]
    [InlineData("Note", """{"Text":null}""", "null")]
    [InlineData("Note", """{"Text":"a","Text":"b"}""", "Text")]
    [InlineData("Note", """{"Text":"a","Colour":1}""", "Colour")]
    [InlineData("Note", """{"Text":"a","At":"2020-01-01T00:00:00+02:00"}""", "Local")]
    [InlineData("Note", """{"Text":"a","Until":"2020-01-01T00:00:00"}""", "no zone")]
    [InlineData("Note", """{"Text":"a","Until":"2020-01-01"}""", "no zone")]
    [InlineData("Note", """{"Text":""", "not a valid Note")]
    [InlineData("Note", "null", "null")]
    public void A_remote_command_that_is_hidden_or_malformed_is_rejected_with_its_cause(string message, string json, string cause)
    {
        ServiceCommand.Call call = Call(message, json) with { IsRemote = true };
        Assert.False(_set.CanApply(call.Encode(Prefix).Span));
        Assert.Contains(cause, _set.RejectionOf(ClassifiedCommand.Of(call.Encode(Prefix).Span))?.Subject, StringComparison.Ordinal);
    }

    [Fact]
    public void An_event_that_a_handler_needs_outlives_the_bound_and_a_restore()
    {
        Note("before the handler");
        Apply(new ServiceCommand.Configure(EventBytesMax: 500, [Mailer]));
        for (int i = 0; i < 10; i++) Note($"{i}");
        Restore();
        var cursor = new HandlerCursor(Core, Mailer);
        Assert.Equal((Mailer, 10), (Events.Blocker?.Id, Events.Blocker?.Pending));
        List<long> handled = [];
        for (; cursor.Next() is { } next; cursor.OnHandled()) handled.Add(next.Position.Number);
        Assert.Equal(Enumerable.Range(2, 10).Select(number => (long)number), handled);

        Apply(cursor.Progress!);
        Assert.Equal((null, null, true), (Events.Blocker, cursor.Progress, Events.Bytes <= 500));
    }

    [Fact]
    public void A_reader_continues_from_its_position_or_gets_the_reason_why_it_cannot()
    {
        Apply(new ServiceCommand.Configure(EventBytesMax: 600, []));
        for (int i = 0; i < 5; i++) Note($"{i}");
        EventPage Read(EventPosition after) => Events.Read(after, _ => true, bytesMax: 1 << 20);

        EventPage lost = Read(default);
        Assert.Equal(EventPageStatus.Lost, lost.Status);
        Assert.Equal([3, 4, 5], Read(EventPosition.Parse($"{lost.Next}")).Events.Select(stored => stored.Position.Number));
        Assert.Equal(
            [EventPageStatus.Ok, EventPageStatus.Ok, EventPageStatus.OtherHistory, EventPageStatus.Future],
            new[] { new EventPosition(5, 7), new(4), new(4, History: 8), new(6, 7) }.Select(after => Read(after).Status));
    }

    [Fact]
    public void An_event_of_an_entry_that_was_never_committed_has_another_key_than_the_one_in_its_place()
    {
        string KeyIn(long term) => EventLog.Empty.With("Noted", [], _context with { Term = term }).Events[0].KeyFor("desk", "Mailer");
        Assert.NotEqual(KeyIn(10), KeyIn(11));
    }

    [Fact]
    public void Below_level_0_4_the_store_replies_to_a_call_as_earlier_releases_do()
    {
        (ArrayBufferWriter<byte> reply, ArrayBufferWriter<byte> expected) = (new(), new());
        byte[] call = Call("Note", """{"Text":"a"}""").Encode(Prefix).Span.ToArray();
        _set.Apply(new ApplyContext(1) { Level = FeatureLevel.Third }, call, reply);
        new KeyValueStore().Apply(new ApplyContext(1) { Level = FeatureLevel.Third }, call, expected);
        _set.Publish(1);
        Assert.Equal(expected.WrittenSpan.ToArray(), reply.WrittenSpan.ToArray());
        Assert.Empty(_desk.State);
    }

    private static ServiceCommand.Call Call(string message, string json, string key = "") => new(message, key, Encoding.UTF8.GetBytes(json), IsRemote: false);

    private ServiceReply Note(string text) => Send("Note", $$"""{"Text":"{{text}}"}""");

    private ServiceReply Send(string message, string json, string key = "") => Apply(Call(message, json, key));

    private ServiceReply FireAt(int ms)
    {
        _context = _context with { Time = TimeSpan.FromMilliseconds(ms) };
        return Apply(new ServiceCommand.Fire());
    }

    private ServiceReply Apply(ServiceCommand command)
    {
        var reply = new ArrayBufferWriter<byte>();
        _context = _context with { Index = _context.Index + 1 };
        _set.Apply(_context, command.Encode(Prefix).Span, reply);
        _set.Publish(_context.Index);
        return ServiceReply.TryRead(reply.WrittenMemory)!.Value;
    }

    /// <summary>Continues with a new replica that has only the snapshot.</summary>
    private void Restore()
    {
        using StateMachineSet old = _set;
        using IStateCapture capture = old.Capture();
        _set = new StateMachineSet(new KeyValueStore(), new NamedStateMachine("desk", _desk = new Desk()));
        IStateRestore restore = _set.BeginRestore();
        for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece); piece.Clear()) restore.Read(piece.WrittenSpan);
        _set.Restore(restore, _context.Index);
    }

    private sealed record Remind(string Key, int Ms) : ICommand<bool>;

    private sealed record Forget(string Key) : ICommand<bool>;

    [MessageName("Note")]
    private sealed record TakeNote(string Text, DateTime? At = null, DateTimeOffset? Until = null) : ICommand<string>;

    private sealed record Draw(int Sides, int Tries = 1) : ICommand<string>;

    private record Payment(int Cents);

    private sealed record Card(int Cents, string Number) : Payment(Cents);

    private sealed record Ring(string Key);

    private sealed record Noted(string Text) : IEvent;

    private sealed class Desk : ReplicatedService<ImmutableList<string>>
    {
        public Desk()
            : base([])
        {
            AddCommand<Remind, bool>((notes, remind, context) =>
            {
                context.Schedule(remind.Key, TimeSpan.FromMilliseconds(remind.Ms), new Ring(remind.Key));
                return (notes, true);
            });
            AddCommand<Forget, bool>((notes, forget, context) => (notes, context.CancelTimer(forget.Key)));
            AddCommand<TakeNote, string>((notes, note, context) => (Add(notes, note.Text, context), note.Text)).Expose();
            AddCommand<Draw, string>(
                (notes, draw, context) => (notes.Add("drawn"), $"{context.NewGuid()} {context.NewGuid()} {context.NextRandom(draw.Sides)}"));
            AddTimer<Ring>((notes, ring, context) => Add(notes, ring.Key, context));
        }

        private static ImmutableList<string> Add(ImmutableList<string> notes, string text, ApplyContext context)
        {
            if (text == "untyped") context.Emit<IEvent>(new Noted(text));
            else context.Emit(new Noted(text));
            if (text != "throw") return text == "null" ? null! : notes.Add(text);
            context.Schedule("again", TimeSpan.Zero, new Ring(text));
            throw new TimeoutException();
        }
    }
}
