using System.Text;
using DEngine.Protocol.KeyValue;

namespace DEngine.Server.Tests.Torture.Checking;

/// <summary>
/// Checks the key-value store's responses against a model while the torture test runs. Revisions give the order of all writes, so no
/// search is needed. Each revision that a watch reports must be the model's result for one call, or must delete the keys of leases that
/// have ended. Every other response must match the model at its revision, and must be no older than the responses that had arrived before
/// its call began.
/// </summary>
internal sealed class StoreHistoryChecker(History history, Tally tally)
{
    private readonly Timeline _timeline = new();
    private readonly LeaseHistoryChecker _leases = new();

    /// <summary>Acknowledged writes by the revision in their response. A write is removed when a watch reports that revision.</summary>
    private readonly Dictionary<long, Call> _claims = [];

    /// <summary>Writes with an unknown outcome, until they take effect.</summary>
    private readonly List<Call> _unknown = [];

    /// <summary>
    /// Calls that have ended and are not checked yet. A call is checked when a write that began after its end is processed. That write's
    /// revision is the upper bound for the revisions that the call can have read.
    /// </summary>
    private readonly Queue<Call> _waiting = [];

    /// <summary>The model after the last revision that was checked.</summary>
    public Model State => _timeline.Now;

    /// <exception cref="WrongResponseException">Something that has been recorded is wrong.</exception>
    public void CatchUp()
    {
        (List<Call> calls, List<Observation> sightings) = history.Take();
        foreach (Call call in calls) Admit(call);
        foreach (Observation observation in sightings)
        {
            if (observation.FollowsGap) ResumeAfterGap(observation);
            else if (TakeWriter(observation) is { } writer) CheckWrite(writer, observation);
            else CheckEndOfLeases(observation);
        }
    }

    /// <summary>The last call must be a write whose revision has been seen, and no lease may be left.</summary>
    public void Finish()
    {
        CatchUp();
        while (_waiting.TryDequeue(out Call? call)) Check(call, history.SeenThrough);
        if (State.Rows.FirstOrDefault(row => row.Lease != 0) is { } leased)
            throw new WrongResponseException("a lease never ends", leased, "no key with a lease", leased.Key);
    }

    private static void Compare(string what, object subject, string expected, string? actual)
    {
        if (expected != actual) throw new WrongResponseException(what, subject, expected, actual);
    }

    private static string Show(IEnumerable<Change> changes) => Texts.List(changes.Select(change => change with { Previous = null }));

    private void Admit(Call call)
    {
        _leases.Admit(call);
        if (call.Response.Outcome != Outcome.Done) tally.Add("calls without a result", call.Response.Text!);
        else if (call.Kind == CallKind.Compact) tally.Add(Tally.Compactions);
        if (call.Response.Outcome != Outcome.Unknown) _waiting.Enqueue(call);
        else if (call.Request is { IsReadOnly: false }) _unknown.Add(call);
        if (call.Response.HasChanged && !_claims.TryAdd(call.Response.Revision, call))
            throw new WrongResponseException("two writes have one revision", call, "a revision of its own", $"{_claims[call.Response.Revision]}");
    }

    private void ResumeAfterGap(Observation observation)
    {
        Model listed = Model.Empty.With(observation.Changes);
        foreach ((long revision, Call call) in _claims.Where(claim => claim.Key <= observation.Revision).ToArray())
        {
            // Its key may have been written or deleted since, but it cannot be older.
            if (call is { Kind: CallKind.Put, Request.Success: [PutOperation put] }
                && listed.Find(Encoding.UTF8.GetString(put.Key.Span)) is { } row && row.Revision < revision)
                throw new WrongResponseException("an acknowledged write is lost", call, $"its key at revision {revision} or later", $"{row}");
            _claims.Remove(revision);
            tally.Add(Tally.Unjudged, "answers");
        }

        _timeline.Add(new Moment(observation.Revision, listed, null));
        tally.Add(Tally.Unjudged, "gaps in the watched history");
    }

    /// <summary>
    /// Finds the call that wrote a revision. Every write except a plain delete first puts a value that contains the call's number. Deletes of
    /// one key with an unknown outcome are interchangeable, so the oldest is taken.
    /// </summary>
    private Call? TakeWriter(Observation observation)
    {
        if (_claims.Remove(observation.Revision, out Call? claimant)) return claimant;
        long? named = Values.WriterOf(observation.Changes[0].Now?.Value);
        Call? writer = observation.Changes is [{ Now: null, Key: var key }]
            ? _unknown.Where(call => call is { Kind: CallKind.Delete, Request.Success: [DeleteOperation delete] } && Model.Contains(delete.Keys, key))
                .MinBy(call => call.Began)
            : _unknown.Find(call => call.Number == named);
        if (writer is null) return null;
        _unknown.Remove(writer);
        tally.Add(Tally.UnknownWrites);
        return writer;
    }

    private void CheckWrite(Call writer, Observation observation)
    {
        if (observation.Revision <= writer.Floor)
            throw new WrongResponseException("a write is ordered too early", writer, $"a revision above {writer.Floor}", $"{observation}");
        while (_waiting.TryPeek(out Call? earlier) && earlier.Ended < writer.Began) Check(_waiting.Dequeue(), observation.Revision - 1);
        (string response, List<Change> changes) = State.Run(writer.Request!, observation.Revision);
        if (writer.Response is { HasChanged: true, Text: { } text }) Compare("a write has a wrong answer", writer, response, text);
        Compare("a write has wrong events", writer, Show(changes), Show(observation.Changes));
        _leases.OnWrite(writer);
        _timeline.Add(new Moment(observation.Revision, State.With(changes), changes));
        if (writer.Response.HasChanged) tally.AddChecked(writer);
    }

    private void CheckEndOfLeases(Observation observation)
    {
        Change[] changes = [.. observation.Changes.Select(change => change with { Previous = State.Find(change.Key) })];
        if (!changes.All(change => change is { Now: null, Previous.Lease: not 0 }))
            throw new WrongResponseException("no call explains a revision", observation, "a write that is neither refused nor applied before", Show(changes));
        HashSet<long> ended = [.. changes.Select(change => change.Previous!.Lease)];
        Compare("a lease leaves keys behind", observation, Texts.List(State.Rows.Where(row => ended.Contains(row.Lease)).Select(row => row.Key)),
            Texts.List(changes.Select(change => change.Key).Order(StringComparer.Ordinal)));
        foreach (long lease in ended) _leases.OnKeysDeleted(lease, observation);
        _timeline.Add(new Moment(observation.Revision, State.With(changes), changes));
        tally.Add(Tally.LeaseEnds);
    }

    /// <param name="call">A call that succeeded or was rejected.</param>
    /// <param name="ceiling">The highest revision that it can have seen.</param>
    private void Check(Call call, long ceiling)
    {
        CallResponse response = call.Response;
        if (response.HasChanged && _claims.ContainsKey(response.Revision))
            throw new WrongResponseException("an acknowledged write is lost", call, $"events at revision {response.Revision}", "none");
        if (response.Revision > ceiling)
            throw new WrongResponseException("an answer is from the future", call, $"revision {ceiling} at most", $"{response.Revision}");
        if (call.Lease != 0) _leases.Check(call, State);
        if (response.HasChanged || response.Outcome == Outcome.Refused || call.Kind == CallKind.Compact) return;
        bool isKnown = call.Kind switch
        {
            CallKind.Grant or CallKind.Renew or CallKind.Revoke => true,
            CallKind.Watch => CheckBatch(call),
            CallKind.Get => CheckWithoutRevision(call, ceiling, state => state.Run(call.Request!, 0).Answer),
            CallKind.LeaseKeys =>
                CheckWithoutRevision(call, ceiling, state => Texts.List(state.Rows.Where(row => row.Lease == call.Lease).Select(row => row.Key))),
            _ => CheckRead(call),
        };
        if (isKnown) tally.AddChecked(call);
        else tally.Add(Tally.Unjudged, "answers");
    }

    /// <summary>Checks a read, or a write that reports that it changed nothing.</summary>
    private bool CheckRead(Call call)
    {
        long revision = call.Response.Revision;
        if (call.Response.Text is null || _timeline.Between(revision, call.IsLinearizable ? Math.Max(revision, call.Floor) : revision) is not { } moments)
            return false;
        if (moments.Count > 1) throw new WrongResponseException("a read is stale", call, $"revision {moments[^1].Revision} at least", $"revision {revision}");
        Compare("a read has a wrong answer", call, moments[0].State.Run(call.Request!, revision).Answer, call.Response.Text);
        return true;
    }

    /// <summary>Checks a response that does not identify the state it shows, so any state during the call is acceptable.</summary>
    private bool CheckWithoutRevision(Call call, long ceiling, Func<Model, string> read)
    {
        if (_timeline.Between(call.Floor, ceiling) is not { } moments) return false;
        IEnumerable<string> responses = moments.Select(moment => read(moment.State)).Distinct();
        if (responses.Contains(call.Response.Text)) return true;
        throw new WrongResponseException("a read is stale or wrong", call, string.Join(" or ", responses), call.Response.Text);
    }

    private bool CheckBatch(Call call)
    {
        (KeyRange keys, KeyWatchOptions options, long after) = call.Watch;
        if (_timeline.Between(after, call.Response.Revision) is not { } moments) return false;
        string[] events =
        [
            .. from moment in moments.Skip(1)
               from change in moment.Changes!
               where Model.Contains(keys, change.Key) && !(change.Now is null ? options.SkipDeletes : options.SkipPuts)
               select Texts.Event(moment.Revision, options.WithPrevious ? change : change with { Previous = null }),
        ];
        Compare("a watch has wrong events", call, Texts.List(events), call.Response.Text);
        return true;
    }
}
