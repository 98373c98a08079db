using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;

namespace DEngine.Core.Tests.Machines;

/// <summary>
/// The service keeps only its last three events. These tests cover what a reader that reads only News events gets after the event at its
/// position has been dropped.
/// </summary>
public sealed class DroppedEventTests
{
    private LoneService _board = new(new Board());

    public DroppedEventTests() => _board.Apply(new ServiceCommand.Configure(EventBytesMax: 500, []));

    [Fact]
    public void Lost_events_are_reported_only_to_a_reader_that_could_have_seen_one_even_at_a_restored_replica()
    {
        EventPosition seen = Post(news: 1, noise: 0);
        Post(news: 0, noise: 10);
        EventPosition next = Post(news: 1, noise: 0);
        _board = _board.RestoredIn(new Board());

        Assert.Equal(next, Assert.Single(Read(seen).Events).Position);
        Assert.Equal(next, Assert.Single(Read(new EventPosition(seen.Number)).Events).Position);
        Assert.Equal(EventPageStatus.Lost, Read(default).Status);
        Assert.Equal(EventPageStatus.Lost, _board.Core.Published.Events.Read(seen, _ => true, bytesMax: 1000).Status);
        Post(news: 0, noise: 10);
        Assert.Equal([EventPageStatus.Lost, EventPageStatus.Ok], [Read(seen).Status, Read(next).Status]);
    }

    [Fact]
    public void A_reader_whose_last_event_was_undone_can_never_continue()
    {
        EventPosition shared = Post(news: 1, noise: 0);
        LoneService restored = _board.RestoredIn(new Board());
        EventPosition undone = Post(news: 1, noise: 0);
        (_board, restored.Context) = (restored, restored.Context with { History = 8 });
        Post(news: 0, noise: 10);
        Assert.Equal([EventPageStatus.Ok, EventPageStatus.OtherHistory], [Read(shared).Status, Read(undone).Status]);

        for (int i = 0; i < DroppedEvents.HistoriesMax + 3; i++)
        {
            _board.Context = _board.Context with { Term = _board.Context.Term + 1 };
            Post(news: 0, noise: 1);
        }

        Assert.Equal(EventPageStatus.Lost, Read(undone).Status);
    }

    [Fact]
    public void Replicas_agree_across_a_level_upgrade_wherever_they_were_restored_and_events_dropped_before_it_count_as_lost()
    {
        _board.Context = _board.Context with { Level = FeatureLevel.Fourth };
        EventPosition early = Post(news: 1, noise: 0);
        List<LoneService> replicas = [_board];
        for (int entry = 0; entry < 12; entry++)
        {
            foreach (LoneService replica in replicas)
            {
                replica.Context = replica.Context with { Level = entry < 6 ? FeatureLevel.Fourth : FeatureLevel.Fifth };
                if (entry % 3 == 0) replica.Apply(new ServiceCommand.Configure(EventBytesMax: 500 - (20 * entry), []));
                else replica.Send(nameof(Publish), "{'News':0,'Noise':2}");
            }

            replicas.Add(_board.RestoredIn(new Board()));
            Assert.All(replicas, replica => Assert.Equal(_board.Snapshot(), replica.Snapshot()));
            if (entry < 6) Assert.All(_board.Snapshot(), piece => Assert.InRange(piece[0], 0, (byte)ServicePiece.Keys));
        }

        Assert.Equal(EventPageStatus.Lost, Read(early).Status);
    }

    private EventPage Read(EventPosition after) => _board.Core.Published.Events.Read(after, name => name == nameof(News), bytesMax: 1 << 20);

    private EventPosition Post(int news, int noise)
    {
        _board.Send(nameof(Publish), $"{{'News':{news},'Noise':{noise}}}");
        return _board.Core.Published.Events.Newest;
    }

    private sealed record Publish(int News, int Noise) : ICommand<bool>;

    private sealed record News : IEvent;

    private sealed record Noise : IEvent;

    private sealed class Board : ReplicatedService<int>
    {
        public Board()
            : base(0) => AddCommand<Publish, bool>((state, publish, context) =>
            {
                for (int i = 0; i < publish.News; i++) context.Emit(new News());
                for (int i = 0; i < publish.Noise; i++) context.Emit(new Noise());
                return (state, true);
            });
    }
}
