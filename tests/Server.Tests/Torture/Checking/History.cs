namespace DEngine.Server.Tests.Torture.Checking;

/// <summary>One revision as a watch of all keys has seen it.</summary>
/// <param name="Revision">The revision number.</param>
/// <param name="Changes">Its events.</param>
/// <param name="SeenAt">A time by which the revision was committed.</param>
/// <param name="FollowsGap">
/// Whether earlier revisions were compacted before any watch saw them. <c>Changes</c> then holds one put for every key that exists.
/// </param>
internal sealed record Observation(long Revision, IReadOnlyList<Change> Changes, TimeSpan SeenAt, bool FollowsGap)
{
    public override string ToString() =>
        $"revision {Revision}, seen at {SeenAt.TotalSeconds:0.000} s{(FollowsGap ? " after a gap" : "")}: {Texts.List(Changes)}";
}

/// <summary>
/// The history of a torture test: the clients' calls, and the revisions that watches have reported. Any thread may record into it, and a
/// checker takes the records in batches.
/// </summary>
/// <param name="clock">The time since the run began.</param>
/// <param name="file">Gets a line for each call and revision.</param>
internal sealed class History(Func<TimeSpan> clock, TextWriter file)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<long, TimeSpan> _underWay = [];
    private readonly Queue<Observation> _sightings = [];
    private List<Call> _ended = [];
    private long _number, _floor, _seenThrough;

    public TimeSpan Now => clock();

    /// <summary>The last revision that a watch has reported.</summary>
    public long SeenThrough => Volatile.Read(ref _seenThrough);

    public long NextNumber() => Interlocked.Increment(ref _number);

    public void Begin(Call call)
    {
        lock (_gate)
        {
            (call.Began, call.Floor) = (Now, _floor);
            _underWay.Add(call.Number, call.Began);
        }
    }

    public void End(Call call, CallResponse response)
    {
        lock (_gate)
        {
            (call.Ended, call.Response) = (Now, response);
            if (call.IsLinearizable) _floor = Math.Max(_floor, response.Revision);
            _underWay.Remove(call.Number);
            _ended.Add(call);
        }

        file.WriteLine($"{call} {response.Text}");
    }

    /// <summary>Records a revision that a watch has reported. Several watches report each revision, and only the first report is kept.</summary>
    public void RecordRevision(long revision, IEnumerable<Change> changes, bool followsGap = false)
    {
        lock (_gate)
        {
            if (revision <= _seenThrough) return;
            Observation sighting = new(revision, [.. changes], Now, followsGap);
            _sightings.Enqueue(sighting);
            Volatile.Write(ref _seenThrough, revision);
            file.WriteLine(sighting);
        }
    }

    /// <summary>Takes the calls that have ended since the last take, in order, and the revisions that no pending call can have created.</summary>
    public (List<Call> Calls, List<Observation> Sightings) Take()
    {
        lock (_gate)
        {
            TimeSpan horizon = _underWay.Values.DefaultIfEmpty(TimeSpan.MaxValue).Min();
            (List<Call> calls, _ended) = (_ended, []);
            List<Observation> sightings = [];
            while (_sightings.TryPeek(out Observation? next) && next.SeenAt < horizon) sightings.Add(_sightings.Dequeue());
            return (calls, sightings);
        }
    }
}
