using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// An event reader that resumes from its position at any node. It checks that it sees no gap and no duplicate, unless it is told that it cannot continue (U11).
/// </summary>
internal sealed class SimulatedEventReader
{
    /// <summary>The event at <see cref="Position"/>, or null if the reader is before the first event.</summary>
    private StoredEvent? _last;

    public EventPosition Position { get; private set; }

    /// <summary>The only type of event that the reader may see, or null if it may see all exposed types.</summary>
    public string? OnlyType { get; set; }

    /// <summary>Returns true if the reader can see events of this type. By default, one type of event is not exposed to it.</summary>
    public bool IsVisible(string name) => OnlyType is null ? name != nameof(AlarmService.Raised) : name == OnlyType;

    public void Inherit(SimulatedEventReader old) => (Position, _last) = (old.Position, old._last);

    /// <param name="page">A node's response to a read from <see cref="Position"/>.</param>
    /// <param name="history">The event history of the branch that the node is on.</param>
    public void OnPage(EventPage page, EventHistory history)
    {
        bool isOnBranch = _last is null || history.Has(_last);
        switch (page.Status)
        {
            case EventPageStatus.Ok when !isOnBranch:
                throw Violation("is not notified that its last event belongs to another history");
            case EventPageStatus.Ok:
                IEnumerable<StoredEvent> expected = history.All.Take((int)page.Next.Number).Skip((int)Position.Number).Where(stored => IsVisible(stored.Name));
                if (page.Next.Number < Position.Number || !page.Events.All(history.Has)
                    || !expected.Select(NumberOf).SequenceEqual(page.Events.Select(NumberOf)))
                    throw Violation(
                        $"gets the events [{string.Join(' ', page.Events.Select(NumberOf))}] and continues after {page.Next}, which is a gap or a duplicate");
                if (page.Next.Number == Position.Number && page.Newest.Number > Position.Number)
                    throw Violation($"makes no progress, although event {page.Newest} exists");
                break;
            case EventPageStatus.Lost when page.Next.Number <= Position.Number:
                throw Violation("is notified of lost events, but has missed none");
            case EventPageStatus.OtherHistory when isOnBranch && history.All[(int)Position.Number - 1].Position == Position:
                throw Violation("is notified of another history, but is on this one");
            case EventPageStatus.Future:
                // The node is behind, or its history is shorter. The reader tries another one.
                return;
        }

        Position = page.Status == EventPageStatus.OtherHistory ? default : page.Next;
        _last = Position.Number == 0 ? null : history.All[(int)Position.Number - 1];
    }

    private static long NumberOf(StoredEvent stored) => stored.Position.Number;

    private ViolationException Violation(string what) => new($"OWN a reader that is at {Position} {what} (U11)");
}
