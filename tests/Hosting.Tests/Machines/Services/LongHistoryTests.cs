using System.Collections.Immutable;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Services;

/// <summary>A service whose records point to their predecessors, so that callers decide how deeply its state and its replies are nested.</summary>
public sealed class LongHistoryTests
{
    [Fact]
    public async Task One_long_history_halts_nothing_and_callers_can_read_it()
    {
        await using var cluster = new EngineCluster(1) { StateMachines = { ["desk"] = () => new Desk() } };
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        await cluster.LeaderAsync();
        await cluster.UntilLoggedAsync("Entry.Length is computed for each snapshot");
        await using DEngineClient client = cluster.ClientAt(1);
        IServiceClient desk = client.Service("desk");

        Assert.Equal(200, (await desk.SendAsync(new Note(1, Times: 200))).Length);
        Assert.Equal(200, (await desk.QueryAsync(new History(1))).Length);
        Assert.True(Assert.Single(await desk.TakeAsync(1)).Is(out Noted? noted));
        Assert.Equal((200, Desk.CutText), (noted.Last.Length, noted.Last.Text));

        ApplyFailedException rejection = await Assert.ThrowsAsync<ApplyFailedException>(async () => await desk.SendAsync(new Extend(1, Times: 100)));
        Assert.Contains("is nested more than 256 deep", rejection.Message, StringComparison.Ordinal);
        await engine.WriteSnapshotAsync(Stream.Null);
        Assert.Equal(Desk.CutText, (await desk.SendAsync(new Note(2, Times: 1))).Text);
    }

    private sealed record Note(int Ticket, int Times) : ICommand<Entry>;

    private sealed record Extend(int Ticket, int Times) : ICommand<bool>;

    private sealed record History(int Ticket) : IQuery<Entry>;

    private sealed record Noted(Entry Last) : IEvent;

    private sealed record Entry(string Text, Entry? Before)
    {
        public int Length => 1 + (Before?.Length ?? 0);
    }

    private sealed class Desk : ReplicatedService<ImmutableSortedDictionary<int, Entry>>
    {
        /// <summary>Ends in the middle of an emoji.</summary>
        public const string CutText = "news \ud83d";

        public Desk()
            : base(ImmutableSortedDictionary<int, Entry>.Empty)
        {
            AddCommand<Note, Entry>((tickets, note, context) =>
            {
                Entry last = Extended(tickets.GetValueOrDefault(note.Ticket), note.Times);
                context.Emit(new Noted(last));
                return (tickets.SetItem(note.Ticket, last), last);
            }).Expose();
            AddCommand<Extend, bool>((tickets, extend, _) => (tickets.SetItem(extend.Ticket, Extended(tickets[extend.Ticket], extend.Times)), true)).Expose();
            AddQuery<History, Entry>((tickets, history) => tickets[history.Ticket]).Expose();
            AddEvent<Noted>().Expose();
        }

        private static Entry Extended(Entry? last, int times) => times == 1 ? new Entry(CutText, last) : Extended(new Entry(CutText, last), times - 1);
    }
}
