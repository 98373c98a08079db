namespace DEngine.Server.Tests.Torture.Checking;

/// <summary>One event of the <see cref="Ledger"/> as its reader has seen it.</summary>
/// <param name="Number">The number of the command's call, negated for the event of that command's timer or call.</param>
/// <param name="SeenAt">A time by which the event was committed.</param>
internal readonly record struct LedgerEntry(long Number, TimeSpan SeenAt);

/// <summary>
/// Checks the responses of the <c>Ledger</c> service when the torture test is over. The service's events give the order of its commands, as
/// revisions do for the store.
/// </summary>
internal static class LedgerHistoryChecker
{
    /// <param name="calls">All commands and queries.</param>
    /// <param name="entries">All events, read after the last timer has fired.</param>
    /// <param name="tally">Counts the responses.</param>
    /// <returns>The state that the service must have.</returns>
    public static Ledger.Head Check(IReadOnlyList<Call> calls, IReadOnlyList<LedgerEntry> entries, Tally tally)
    {
        Dictionary<long, Call> unapplied = calls.Where(call => call.Kind == CallKind.Command && call.Response.Outcome != Outcome.Refused)
            .ToDictionary(call => call.Number);
        Dictionary<long, Call> timers = [];
        List<Ledger.Head> heads = [new(0, 0, 0)];
        foreach ((long number, TimeSpan seenAt) in entries)
        {
            long count = heads.Count;
            if (!(number > 0 ? unapplied : timers).Remove(Math.Abs(number), out Call? call))
                throw new WrongResponseException("no command explains an event", $"event {count}",
                    "a command or timer that is neither refused nor applied before", $"{number}");
            if (number < 0 && seenAt < call.Began + call.Duration)
                throw new WrongResponseException("a timer has fired early", call,
                    $"{(call.Began + call.Duration).TotalSeconds:0.000} s", $"{seenAt.TotalSeconds:0.000} s");
            if (number > 0 && (count <= call.Floor || (call.Response.Outcome == Outcome.Done && count != call.Response.Revision)))
                throw new WrongResponseException("a command is out of order", call, $"the entry of its reply, above {call.Floor}", $"entry {count}");
            if (number > 0 && call.Duration > TimeSpan.Zero) timers.Add(number, call);
            if (number < 0)
                tally.Add(Ledger.EchoOf(number) switch { Ledger.EchoKind.Call => Tally.Calls, Ledger.EchoKind.Date => Tally.DatedTimers, _ => Tally.Timers });
            heads.Add(new Ledger.Head(count, Ledger.Chain(heads[^1].Hash, number), timers.Count));
        }

        if (unapplied.Values.FirstOrDefault(call => call.Response.Outcome == Outcome.Done) is { } lost)
            throw new WrongResponseException("an acknowledged command is lost", lost, "its event", "none");
        if (timers.Values.FirstOrDefault() is { } late) throw new WrongResponseException("a timer is lost", late, "its event", "none");
        foreach (Call call in calls)
        {
            if (call.Response.Outcome != Outcome.Done)
            {
                tally.Add("service", call.Response.Text!);
                continue;
            }

            if (call.Response.Revision < call.Floor)
                throw new WrongResponseException("a query is stale", call, $"{call.Floor} entries at least", call.Response.Text);
            string expected = $"{heads.ElementAtOrDefault((int)call.Response.Revision)}";
            if (call.Response.Text != expected) throw new WrongResponseException("the service has a wrong answer", call, expected, call.Response.Text);
            tally.AddChecked(call);
        }

        return heads[^1];
    }
}
