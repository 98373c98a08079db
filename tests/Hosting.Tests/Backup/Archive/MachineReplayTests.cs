using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Hosting.Tests.Engine;
using DEngine.Tests.Releases;

namespace DEngine.Hosting.Tests.Archive;

/// <summary>Tests that replaying archived commands through today's code reports the first entry whose result differs.</summary>
public sealed class MachineReplayTests : IDisposable
{
    private const string Name = "machine";

    private readonly TestArchiveDirectory _place = new();

    private enum Change
    {
        None,
        Reply,
        State,
        Timers,
        Events,
        NoHandler,
        MendedPoison,
    }

    public void Dispose() => _place.Dispose();

    [Fact]
    public async Task The_first_different_reply_state_timer_or_event_is_reported_with_its_command()
    {
        await WriteAsync(() => new Hall(), async engine =>
        {
            foreach (int seat in new[] { 1, 2, 13, 4, 13 }) await engine.Service(Name).SendAsync(new Book(seat));
        });

        ReplayResult same = Replay(() => new Hall(), () => new Hall());
        Assert.Equal((null, 5, same.LastRevision), (same.Difference, same.Commands, same.ComparedRevision));
        Assert.InRange(same.StateCheckedRevision, same.FirstRevision + 5, same.LastRevision);
        foreach ((Change change, ReplayDifferenceKind kind, string today, string before) in new[]
        {
            (Change.Reply, ReplayDifferenceKind.Reply, "-1", "3"),
            (Change.State, ReplayDifferenceKind.State, "[1,2,14]", "[1,2,13]"),
            (Change.Timers, ReplayDifferenceKind.Timers, "\"other\"", "\"13\""),
            (Change.Events, ReplayDifferenceKind.Events, "\"Seat\":-13", "\"Seat\":13"),
        })
        {
            ReplayDifference found = Replay(() => new Hall(change), () => new Hall()).Difference!;
            Assert.Equal((kind, found.Revision, "Book", "{\"Seat\":13}"),
                (found.Kind, found.FirstRevision, found.Command!.Message, $"{found.Command.Command}"));
            Assert.Contains(today, found.Today, StringComparison.Ordinal);
            Assert.Contains(before, found.Before, StringComparison.Ordinal);
            Assert.Contains($"revision {found.Revision}", found.ToString(), StringComparison.Ordinal);
            Assert.NotNull(found.Command.Date);

            // The difference is at the first of the two bookings of that seat.
            ReplayResult stopped = Replay(() => new Hall(change), () => new Hall(), to: found.Revision - 1);
            Assert.Equal((null, 2), (stopped.Difference, stopped.Commands));

            // The cluster's recorded checks identify only a range of revisions, not a command.
            ReplayDifference bounded = Replay(() => new Hall(change)).Difference!;
            Assert.Equal((ReplayDifferenceKind.RecordedCheck, null), (bounded.Kind, bounded.Command));
            Assert.InRange(found.Revision, bounded.FirstRevision, bounded.Revision);
        }

        ReplayDifference halt = Replay(() => new Hall(Change.NoHandler)).Difference!;
        Assert.Equal((ReplayDifferenceKind.Halt, "{\"Seat\":1}"), (halt.Kind, $"{halt.Command!.Command}"));
        Assert.IsType<InvalidDataException>(halt.Exception);

        using var archive = new BackupArchive(_place.Path);
        Assert.Contains($"\"{Name}\"",
            Assert.Throws<ArgumentException>(() => new MachineReplay(archive, "mistyped", () => new Hall()).Run()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_fix_that_drops_the_old_behavior_is_detected_and_a_raised_version_replays_as_it_ran()
    {
        await using (var cluster = new EngineCluster(1, _place.Configure) { StateMachines = { [Name] = () => new FirstTill() } })
        {
            EmbeddedEngine engine = await cluster.StartNodeAsync(1);
            await _place.UntilArchivedAsync(1);
            await engine.StateMachine<FirstTill>().ProposeAsync(new FirstCommand.Refund(5, "late"));
            await Assert.ThrowsAsync<ApplyFailedException>(() => engine.StateMachine<FirstTill>().ProposeAsync(new FirstCommand.Refund(7)).AsTask());
            await cluster.StopNodeAsync(1);
            cluster.StateMachines[Name] = () => new Till();
            engine = await cluster.StartNodeAsync(1);
            await EngineCluster.UntilAsync(async () => await engine.RaiseVersionAsync(Name) == 2);
            await engine.StateMachine<Till>().ProposeAsync(new Refund(20));
            await UntilCheckedAsync(engine, () => new Till());
        }

        ReplayResult right = Replay(() => new Till(), () => new FirstTill());
        Assert.Equal((null, 3, 25), (right.Difference, right.Commands, ((Till)right.Machine).State.Refunded));
        Assert.InRange(right.ComparedRevision, right.FirstRevision + 2, right.RepliesCheckedRevision - 1);

        ReplayDifference forgotten = Replay(() => new Till(keepsOldBehavior: false), () => new FirstTill()).Difference!;
        Assert.Equal((ReplayDifferenceKind.Reply, "12", "throws NullReferenceException"), (forgotten.Kind, forgotten.Today, forgotten.Before));
        Assert.Contains("needs version 2", Replay(() => new FirstTill()).Difference!.Today, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_different_reply_in_a_batch_is_reported_with_its_command_and_position()
    {
        await WriteAsync(() => new Tape(), async engine =>
            await engine.StateMachine<Tape>().ProposeBatchAsync(["tea"u8.ToArray(), "milk"u8.ToArray(), "rum"u8.ToArray()]));

        ReplayResult same = Replay(() => new Tape(), () => new Tape());
        Assert.Equal((null, 3), (same.Difference, same.Commands));
        ReplayDifference found = Replay(() => new Tape(echoed: "milk"), () => new Tape()).Difference!;
        Assert.Equal((ReplayDifferenceKind.Reply, "milk", ""), (found.Kind, found.Today, found.Before));
        Assert.Equal(("position 1 in a batch of 3", "milk"), (found.Command!.Message, $"{found.Command.Command}"));
    }

    [Fact]
    public async Task A_command_that_an_operator_has_skipped_is_left_out()
    {
        await WriteAsync(() => new Hall(), async engine =>
        {
            await engine.Service(Name).SendAsync(new Book(1));
            await Assert.ThrowsAsync<UnknownOutcomeException>(() => engine.Service(Name).SendAsync(new Book(666)).AsTask());
            long poison = (await engine.GetRecentCommandsAsync(Name))[^1].Index;
            await EngineCluster.UntilAsync(
                async () => await Record.ExceptionAsync(() => engine.SkipCommandAsync(Name, poison)) is null && engine.Metrics.HaltedStateMachines == 0);
            await engine.Service(Name).SendAsync(new Book(2));
        });

        ReplayResult result = Replay(() => new Hall(Change.MendedPoison), () => new Hall());
        Assert.Equal((null, 2), (result.Difference, result.Commands));
    }

    [Fact]
    public async Task A_saved_state_that_todays_code_cannot_read_is_reported()
    {
        await using (var cluster = new EngineCluster(1) { StateMachines = { [Name] = () => new Hall() } })
        {
            await (await cluster.StartNodeAsync(1)).Service(Name).SendAsync(new Book(1));
            await cluster.StopNodeAsync(1);
            await cluster.StartNodeAsync(1, _place.Configure);
            await _place.UntilArchivedAsync(1);
        }

        Assert.Null(Replay(() => new Hall()).Difference);
        ReplayDifference found = Replay(() => new FirstTill(), () => new Hall()).Difference!;
        Assert.Equal(ReplayDifferenceKind.Halt, found.Kind);
        Assert.Contains("cannot read the state", found.Today, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_large_state_is_saved_rarely_and_its_first_difference_is_still_found()
    {
        const int Commands = 400;
        await WriteAsync(() => new Tape(), async engine =>
        {
            for (int i = 0; i < Commands; i++) await engine.StateMachine<Tape>().ProposeBytesAsync(Encoding.UTF8.GetBytes($"note {i}"));
        });

        (int saves, int thread) = (0, Environment.CurrentManagedThreadId);
        ReplayDifference found = Replay(() => new Tape("note 333", OnSave), () => new Tape()).Difference!;
        Assert.Equal((ReplayDifferenceKind.State, "note 333"), (found.Kind, $"{found.Command!.Command}"));
        Assert.InRange(saves, 1, Commands / 8);

        void OnSave()
        {
            Assert.Equal(thread, Environment.CurrentManagedThreadId);
            saves++;
        }
    }

    private ReplayResult Replay(Func<IStateMachine> today, Func<IStateMachine>? before = null, long? to = null)
    {
        using var archive = new BackupArchive(_place.Path);
        return new MachineReplay(archive, Name, today) { UpdatedFrom = before, To = new RestorePoint { Revision = to } }.Run();
    }

    private async Task WriteAsync(Func<IStateMachine> create, Func<EmbeddedEngine, Task> use)
    {
        await using var cluster = new EngineCluster(1, _place.Configure) { StateMachines = { [Name] = create } };
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        await _place.UntilArchivedAsync(1);
        await use(engine);
        await UntilCheckedAsync(engine, create);
    }

    /// <summary>Waits until the archive has a check that the cluster has made after its last command.</summary>
    private async Task UntilCheckedAsync(EmbeddedEngine engine, Func<IStateMachine> create)
    {
        long last = (await engine.GetRecentCommandsAsync(Name))[^1].Index;
        await _place.UntilArchivedAsync(last);
        await EngineCluster.UntilAsync(() => Replay(create) is var result
            && (result.Difference is not null || (result.Machine is Tape ? result.RepliesCheckedRevision : result.StateCheckedRevision) > last));
    }

    private sealed record Book(int Seat) : ICommand<int>;

    private sealed record Booked(int Seat) : IEvent;

    private sealed record Expire(int Seat);

    private sealed record Seats(ImmutableList<int> Taken);

    /// <summary>A service whose changed behaviors affect only seat 13. Seat 666 halts it.</summary>
    private sealed class Hall : ReplicatedService<Seats>
    {
        private readonly Change _change;

        public Hall(Change change = Change.None)
            : base(new Seats([]))
        {
            _change = change;
            if (change != Change.NoHandler) AddCommand<Book, int>(OnBook);
            AddTimer<Expire>(static (seats, _, _) => seats);
        }

        private (Seats, int) OnBook(Seats seats, Book book, ApplyContext context)
        {
            if (book.Seat == 666 && _change != Change.MendedPoison) throw new TypeLoadException();
            Change change = book.Seat == 13 ? _change : Change.None;
            context.Schedule(change == Change.Timers ? "other" : $"{book.Seat}", TimeSpan.FromHours(1), new Expire(book.Seat));
            context.Emit(new Booked(change == Change.Events ? -book.Seat : book.Seat));
            return (new Seats(seats.Taken.Add(change == Change.State ? 14 : book.Seat)), change == Change.Reply ? -1 : seats.Taken.Count + 1);
        }
    }

    /// <summary>A state machine that appends each command after 256 KiB of spaces.</summary>
    private sealed class Tape(string? dropped = null, Action? onSave = null, string? echoed = null) : IStateMachine
    {
        private string _notes = new(' ', 256 << 10);

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
        {
            if (Encoding.UTF8.GetString(command) is var note && note != dropped) _notes += note;
            if (note == echoed) reply.Write(command);
        }

        public void Publish(long appliedIndex)
        {
        }

        public IStateCapture Capture()
        {
            onSave?.Invoke();
            return new Piece { Text = _notes };
        }

        public IStateRestore BeginRestore() => new Piece();

        public void Restore(IStateRestore restore, long appliedIndex) => _notes = ((Piece)restore).Text ?? "";

        private sealed class Piece : IStateCapture, IStateRestore
        {
            public string? Text { get; set; }

            public bool WriteNext(IBufferWriter<byte> output)
            {
                if (Text is null) return false;
                Encoding.UTF8.GetBytes(Text, output);
                Text = null;
                return true;
            }

            public void Read(ReadOnlySpan<byte> piece) => Text = Encoding.UTF8.GetString(piece);

            public void Dispose()
            {
            }
        }
    }
}
