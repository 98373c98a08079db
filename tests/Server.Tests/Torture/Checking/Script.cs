using DEngine.Server.Tests.FrontEnds;

namespace DEngine.Server.Tests.Torture.Checking;

/// <summary>A scripted history for the tests of the checkers. Each call ends before the next begins, and each step takes a millisecond.</summary>
internal sealed class Script
{
    private readonly History _history;
    private TimeSpan _now;

    public Script() => _history = new History(() => _now += TimeSpan.FromMilliseconds(1), TextWriter.Null);

    /// <summary>The value that the next call writes. It contains that call's number, by which the checker finds the writer.</summary>
    public string NextValue => Values.TagOf(Values.Make(Calls.Count + 1));

    public List<Call> Calls { get; } = [];

    public Tally Tally { get; } = new();

    /// <summary>Returns the violation that the checker finds, or null if there is none.</summary>
    public static string? ViolationOf(Action check) => Record.Exception(check) is { } error ? Assert.IsType<WrongResponseException>(error).What : null;

    public static string? StoreViolationOf(Action<Script> play)
    {
        Script script = new();
        play(script);
        script.Put("last", revision: 1000);
        return ViolationOf(new StoreHistoryChecker(script._history, script.Tally).Finish);
    }

    public void Wait(double seconds) => _now += TimeSpan.FromSeconds(seconds);

    public void Call(
        CallKind kind, CallResponse response, Txn? request = null, long lease = 0, double seconds = 0, (KeyRange, KeyWatchOptions, long) watch = default)
    {
        Call call = new(Calls.Count + 1, kind, FrontEnd.Native, 1)
        {
            Request = request,
            Lease = lease,
            Duration = TimeSpan.FromSeconds(seconds),
            Watch = watch,
        };
        Calls.Add(call);
        _history.Begin(call);
        _history.End(call, response);
    }

    /// <summary>An acknowledged put, and its event.</summary>
    public Row Put(string key, long revision, Row? over = null, long lease = 0)
    {
        Row row = SendPut(key, revision, Outcome.Done, over, lease);
        See(row);
        return row;
    }

    /// <summary>A put without its event.</summary>
    /// <returns>The row that the put creates if it is applied at that revision.</returns>
    public Row SendPut(string key, long revision, Outcome outcome, Row? over = null, long lease = 0)
    {
        Row row = new(key, NextValue, revision, over?.CreateRevision ?? revision, (over?.Version ?? 0) + 1, lease);
        CallResponse response = outcome == Outcome.Done ? new(outcome, "then[put []]", revision, HasChanged: true) : new(outcome, "an error");
        Call(CallKind.Put, response, Txn.Do(Txn.Put(key, row.Value, new PutOptions { Lease = lease })), lease);
        return row;
    }

    /// <summary>A read of all keys.</summary>
    public void Read(CallKind kind, long revision, params Row[] rows) =>
        Call(kind, new(Outcome.Done, $"then[read {Texts.List(rows)}]", revision), Txn.Do(Txn.Get(KeyRange.All)));

    public void See(Row row, bool followsGap = false) => _history.RecordRevision(row.Revision, [new Change(row.Key, row)], followsGap);

    public void SeeAfterGap(long revision, Row row) => _history.RecordRevision(revision, [new Change(row.Key, row)], followsGap: true);

    public void SeeDeleted(long revision, params string[] keys) => _history.RecordRevision(revision, keys.Select(key => new Change(key, null)));
}
