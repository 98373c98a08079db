using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Checks what clients are told about counters. Each addition increments a counter and returns the new count. So every count is returned only once, none is
/// below what was known when the addition began, and none is above the number of additions requested. An addition that was applied twice makes the count too
/// high.
/// </summary>
internal sealed class CounterChecker
{
    private readonly SortedDictionary<string, CounterState> _counters = new(StringComparer.Ordinal);

    /// <summary>Records the start of an addition or a read, and returns the lowest value that the counter can have at that point.</summary>
    public long OnBegun(string key, bool adds)
    {
        CounterState counter = CounterOf(key);
        if (adds) counter.Begun++;
        return Math.Max(counter.Known, counter.Acknowledged);
    }

    /// <summary>Records that an addition definitely did not happen.</summary>
    public void OnFailed(string key) => CounterOf(key).Failed++;

    /// <summary>Checks the response to an addition.</summary>
    /// <param name="client">The client's name, for error messages.</param>
    /// <param name="key">The counter.</param>
    /// <param name="floor">The value that <see cref="OnBegun"/> returned.</param>
    /// <param name="count">The count in the response.</param>
    /// <param name="source">The entry that produced the response.</param>
    public void OnAdded(string client, string key, long floor, long count, LogPosition source = default)
    {
        CounterState counter = CounterOf(key);
        if (count <= floor) throw new ViolationException($"COUNT {client} added to {key} and received {count}; the counter was already {floor} before that");
        if (!counter.Given.TryAdd(count, source))
            throw new ViolationException($"COUNT {client} added to {key} and received {count}, which an earlier addition also received");
        OnRead(client, key, floor, count, source);
    }

    /// <summary>Checks the response to a linearizable or lease read of a counter.</summary>
    public void OnRead(string client, string key, long floor, long count, LogPosition source = default)
    {
        CounterState counter = CounterOf(key);
        if (count < floor) throw new ViolationException($"COUNT {client} read {count} from {key}; the counter was already {floor} before that");
        if (count > counter.CountMax)
            throw new ViolationException($"COUNT {client} received {count} from {key}; only {counter.CountMax} additions can have happened");
        counter.Known = Math.Max(counter.Known, count);
        counter.Returned.Add((count, source));
    }

    /// <summary>Forgets the responses that came from entries which the new current branch lacks, because they no longer constrain anything.</summary>
    public void OnForked(CommittedStates current)
    {
        foreach (CounterState counter in _counters.Values)
        {
            counter.Returned.RemoveAll(reported => !current.Contains(reported.Source));
            counter.Known = counter.Returned.Select(reported => reported.Count).DefaultIfEmpty().Max();
            foreach (long count in counter.Given.Keys.Where(count => !current.Contains(counter.Given[count])).ToArray()) counter.Given.Remove(count);
        }
    }

    /// <summary>Checks the final counts in the store at the end of a run.</summary>
    /// <param name="read">Returns the count of a key.</param>
    public void CheckEnd(Func<string, long> read)
    {
        foreach ((string key, CounterState counter) in _counters)
        {
            long count = read(key);
            if (count < counter.Acknowledged || count < counter.Known)
                throw new ViolationException($"COUNT {key} ends at {count}; {counter.Acknowledged} additions were acknowledged and {counter.Known} was seen");
            if (count > counter.CountMax) throw new ViolationException($"COUNT {key} ends at {count}; only {counter.CountMax} additions can have happened");
        }
    }

    private CounterState CounterOf(string key)
    {
        if (!_counters.TryGetValue(key, out CounterState? counter)) _counters.Add(key, counter = new CounterState());
        return counter;
    }

    private sealed class CounterState
    {
        public Dictionary<long, LogPosition> Given { get; } = [];

        public List<(long Count, LogPosition Source)> Returned { get; } = [];

        public long Begun { get; set; }

        public long Failed { get; set; }

        public long Acknowledged => Given.Count;

        /// <summary>The highest count that any client was told.</summary>
        public long Known { get; set; }

        public long CountMax => Begun - Failed;
    }
}
