using System.Runtime.CompilerServices;

namespace DEngine.Simulation.World;

/// <summary>
/// The queue of future events, ordered by time and then by sequence. Events of the same instant happen in the order in which they were scheduled, on every
/// machine, except that external events come first.
/// </summary>
internal sealed class EventQueue
{
    /// <summary>An offset that is added to the sequence of every event that does not come first in its instant.</summary>
    private const long OrdinaryEventOffset = 1L << 62;

    /// <summary>The number of children of a heap node. It gives half the depth of a binary heap, and keeps siblings adjacent in memory.</summary>
    private const int Arity = 4;

    /// <summary>A min-heap. No element is scheduled before its parent, which is at (i - 1) / <see cref="Arity"/>.</summary>
    private Due[] _heap = new Due[256];

    /// <summary>The events, in the slots that the heap's elements refer to. Keeping them separate means that only small items move within the heap.</summary>
    private SimulationEvent[] _events = new SimulationEvent[256];
    private readonly Stack<int> _freePlaces = new();
    private long _sequence;

    /// <summary>The true time of the simulated world. Nodes see it only through their own clocks.</summary>
    public TimeSpan Now { get; private set; }

    public int Count { get; private set; }

    public void At(TimeSpan instant, in SimulationEvent simulationEvent) =>
        Add(Math.Max(instant.Ticks, Now.Ticks), ++_sequence + OrdinaryEventOffset, simulationEvent);

    public void After(TimeSpan delay, in SimulationEvent simulationEvent) => At(Now + delay, simulationEvent);

    /// <summary>Like <see cref="After"/>, but schedules the event before the ordinary events of that instant.</summary>
    public void FirstAfter(TimeSpan delay, in SimulationEvent simulationEvent) =>
        Add((Now + delay).Ticks, ++_sequence, simulationEvent);

    /// <summary>Advances the time. No event may be scheduled before that instant.</summary>
    public void AdvanceTo(TimeSpan instant) => Now = instant;

    /// <summary>The time of the next event. The queue must not be empty.</summary>
    public TimeSpan NextAt => new(_heap[0].Ticks);

    /// <summary>Returns the next event without removing it or advancing the time. Returns false if there is no event up to <paramref name="end"/>.</summary>
    public bool TryPeek(TimeSpan end, out SimulationEvent next)
    {
        bool isDue = Count > 0 && _heap[0].Ticks <= end.Ticks;
        next = isDue ? _events[_heap[0].Place] : default;
        return isDue;
    }

    /// <summary>
    /// Removes the next event and advances the time to it. If there is no event up to <paramref name="end"/>, advances the time to the end and returns false.
    /// </summary>
    public bool TryNext(TimeSpan end, out SimulationEvent simulationEvent)
    {
        if (Count == 0 || _heap[0].Ticks > end.Ticks)
        {
            simulationEvent = default;
            if (end > Now) Now = end;
            return false;
        }

        Due first = _heap[0];
        simulationEvent = _events[first.Place];
        _events[first.Place] = default;
        _freePlaces.Push(first.Place);
        Now = new TimeSpan(first.Ticks);
        RemoveFirst();
        return true;
    }

    private void Add(long ticks, long sequence, in SimulationEvent simulationEvent)
    {
        if (Count == _heap.Length)
        {
            Array.Resize(ref _heap, Count * 2);
            Array.Resize(ref _events, Count * 2);
        }

        int place = _freePlaces.TryPop(out int free) ? free : Count;
        _events[place] = simulationEvent;
        var added = new Due(ticks, sequence, place);
        int at = Count++;
        while (at > 0)
        {
            int parent = (at - 1) / Arity;
            if (!added.IsBefore(_heap[parent])) break;
            _heap[at] = _heap[parent];
            at = parent;
        }

        _heap[at] = added;
    }

    /// <summary>Removes the root of the heap. The last element replaces it, and is sifted down.</summary>
    private void RemoveFirst()
    {
        Due last = _heap[--Count];
        if (Count == 0) return;
        int at = 0;
        while (EarliestChild(at) is var child and > 0 && _heap[child].IsBefore(last))
        {
            _heap[at] = _heap[child];
            at = child;
        }

        _heap[at] = last;
    }

    /// <summary>Returns the index of the earliest child, or 0 if there are no children.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int EarliestChild(int parent)
    {
        int first = (parent * Arity) + 1;
        if (first >= Count) return 0;
        int earliest = first;
        int end = Math.Min(first + Arity, Count);
        for (int child = first + 1; child < end; child++)
        {
            if (_heap[child].IsBefore(_heap[earliest])) earliest = child;
        }

        return earliest;
    }

    private readonly record struct Due(long Ticks, long Sequence, int Place)
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public bool IsBefore(in Due other) => Ticks < other.Ticks || (Ticks == other.Ticks && Sequence < other.Sequence);
    }
}
