namespace DEngine.Server.Tests.Torture.Checking;

public sealed class LedgerHistoryCheckerTests
{
    /// <summary>Command 1 is acknowledged and has a 1 s timer, 2 has an unknown outcome, 3 is rejected, and a query follows.</summary>
    [Theory]
    [InlineData(new long[] { 1, 2, -1 }, 1, 2, null)]
    [InlineData(new long[] { 1, -1 }, 1, 2, null)]
    [InlineData(new long[] { 1, 2, 2, -1 }, 1, 2, "no command explains an event")]
    [InlineData(new long[] { 1, 3, -1 }, 1, 2, "no command explains an event")]
    [InlineData(new long[] { 1, -1, -1 }, 1, 2, "no command explains an event")]
    [InlineData(new long[] { 2, 1, -1 }, 1, 2, "a command is out of order")]
    [InlineData(new long[] { }, 1, 2, "an acknowledged command is lost")]
    [InlineData(new long[] { 1 }, 1, 2, "a timer is lost")]
    [InlineData(new long[] { 1, -1 }, 1, 0.9, "a timer has fired early")]
    [InlineData(new long[] { 1, -1 }, 0, 2, "a query is stale")]
    [InlineData(new long[] { 1, 2, -1 }, 2, 2, "the service has a wrong answer")]
    public void Commands_timers_and_queries_must_fit_the_events(long[] events, long queriedCount, double seenAtSeconds, string? result)
    {
        Script script = new();
        Ledger.Head head = new(1, 1, 1);
        script.Call(CallKind.Command, new(Outcome.Done, $"{head}", 1), seconds: 1);
        script.Call(CallKind.Command, new(Outcome.Unknown, "an error"));
        script.Call(CallKind.Command, new(Outcome.Refused, "an error"));
        script.Call(CallKind.Query, new(Outcome.Done, $"{head with { Count = queriedCount }}", queriedCount));
        LedgerEntry[] entries = [.. events.Select(number => new LedgerEntry(number, TimeSpan.FromSeconds(seenAtSeconds)))];
        Assert.Equal(result, Script.ViolationOf(() => LedgerHistoryChecker.Check(script.Calls, entries, script.Tally)));
    }
}
