namespace DEngine.Server.Tests.Torture.Checking;

/// <summary>Each test has a correct history, which must pass, and the same history with one thing falsified.</summary>
public sealed class StoreHistoryCheckerTests
{
    private const long Lease = 7;

    private static readonly CallResponse Done = new(Outcome.Done, ""), NoLease = new(Outcome.Refused, ErrorCodes.LeaseNotFound);

    [Fact]
    public void Only_a_linearizable_range_has_to_be_current() => Check("a read is stale", (script, isDoctored) =>
    {
        Row old = script.Put("a", 2);
        script.Put("a", 5, old);
        script.Read(isDoctored ? CallKind.Range : CallKind.EventualRange, 4, old);
    });

    [Fact]
    public void A_get_shows_no_value_that_was_replaced_before_it_began() => Check("a read is stale or wrong", (script, isDoctored) =>
    {
        Row old = script.Put("a", 2), newer = script.Put("a", 5, old), read = isDoctored ? old : newer;
        script.Call(CallKind.Get, new(Outcome.Done, $"then[read [{read}]]", read.Revision), Txn.Do(Txn.Get("a")));
    });

    [Fact]
    public void An_old_revision_shows_the_state_of_its_time() => Check("a read has a wrong answer", (script, isDoctored) =>
    {
        Row a = script.Put("a", 2), b = script.Put("b", 5);
        script.Read(CallKind.PastRange, 4, isDoctored ? [a, b] : [a]);
    });

    [Fact]
    public void A_read_does_not_see_a_write_that_began_after_it() => Check("an answer is from the future", (script, isDoctored) =>
    {
        script.Read(CallKind.EventualRange, isDoctored ? 5 : 4);
        script.Put("a", 5);
    });

    [Fact]
    public void An_acknowledged_write_is_in_the_store() => Check("an acknowledged write is lost", (script, isDoctored) =>
        script.SendPut("a", 2, isDoctored ? Outcome.Done : Outcome.Unknown));

    [Fact]
    public void A_rejected_write_is_never_applied() => Check("no call explains a revision", (script, isDoctored) =>
        script.See(script.SendPut("a", 2, isDoctored ? Outcome.Refused : Outcome.Unknown)));

    [Fact]
    public void A_write_with_an_unknown_outcome_may_be_applied_late_but_only_once() => Check("no call explains a revision", (script, isDoctored) =>
    {
        Row late = script.SendPut("a", 5, Outcome.Unknown);
        script.Put("b", 3);
        script.See(late);
        if (isDoctored) script.See(late with { Revision = 6, Version = 2 });
    });

    [Fact]
    public void An_unknown_delete_explains_one_deletion() => Check("no call explains a revision", (script, isDoctored) =>
    {
        script.Call(CallKind.Delete, new(Outcome.Unknown, "an error"), Txn.Do(Txn.Delete("a")));
        script.Put("a", 2);
        script.SeeDeleted(3, "a");
        script.Put("a", 4);
        if (isDoctored) script.SeeDeleted(5, "a");
    });

    [Fact]
    public void A_write_is_ordered_after_the_responses_that_preceded_it() => Check("a write is ordered too early", (script, isDoctored) =>
    {
        script.Read(CallKind.Range, 5);
        script.Put("a", isDoctored ? 5 : 6);
    });

    [Fact]
    public void A_transaction_takes_the_branch_of_its_conditions() => Check("a write has a wrong answer", (script, isDoctored) =>
    {
        Row a = script.Put("a", 2), written = new(isDoctored ? "else" : "then", script.NextValue, 3, 3, 1, 0);
        Txn request = Txn.If(Txn.Value("a").Is(a.Value)).Then(Txn.Put("then", written.Value)).Else(Txn.Put("else", written.Value));
        script.Call(CallKind.Txn, new(Outcome.Done, $"{written.Key}[put []]", 3, HasChanged: true), request);
        script.See(written);
    });

    [Fact]
    public void A_transaction_has_all_its_effects() => Check("a write has wrong events", (script, isDoctored) =>
    {
        script.Put("a", 2);
        Row written = new("b", script.NextValue, 3, 3, 1, 0);
        script.Call(CallKind.Txn, new(Outcome.Unknown, "an error"), Txn.Do(Txn.Put("b", written.Value), Txn.Delete(isDoctored ? "a" : "absent")));
        script.See(written);
    });

    [Theory]
    [InlineData(2)]
    [InlineData(5)]
    public void A_watch_neither_misses_nor_repeats_an_event(long wrongAfter) => Check("a watch has wrong events", (script, isDoctored) =>
    {
        script.Put("a", 3);
        Row b = script.Put("b", 5);
        script.Call(CallKind.Watch, new(Outcome.Done, $"[5: put {b}]", 5), watch: (KeyRange.All, new(), isDoctored ? wrongAfter : 3));
    });

    [Fact]
    public void A_lease_lasts_for_its_TTL_after_a_renewal() => Check("a lease has ended early", (script, isDoctored) =>
    {
        GrantWithKeys(script, "a");
        script.Wait(1);
        script.Call(CallKind.Renew, Done, lease: Lease, seconds: 2);
        script.Wait(isDoctored ? 1.9 : 2);
        script.SeeDeleted(9, "a");
    });

    [Fact]
    public void A_lease_ends_with_all_its_keys() => Check("a lease leaves keys behind", (script, isDoctored) =>
    {
        GrantWithKeys(script, "a", "b");
        script.Wait(2);
        script.SeeDeleted(9, isDoctored ? ["a"] : ["a", "b"]);
    });

    [Fact]
    public void A_revoked_lease_has_no_keys() => Check("a key outlives its lease", (script, isDoctored) =>
    {
        GrantWithKeys(script, "a");
        script.Call(CallKind.Revoke, Done, lease: Lease);
        if (!isDoctored) script.SeeDeleted(9, "a");
    });

    [Fact]
    public void A_lease_that_has_ended_is_not_renewed() => Check("a lease has returned", (script, isDoctored) =>
    {
        GrantWithKeys(script);
        script.Call(CallKind.Revoke, Done, lease: Lease);
        script.Call(CallKind.Renew, isDoctored ? Done : NoLease, lease: Lease, seconds: 2);
    });

    [Fact]
    public void Every_lease_ends_before_the_run_does() => Check("a lease never ends", (script, isDoctored) =>
    {
        GrantWithKeys(script, "a");
        script.Wait(2);
        if (!isDoctored) script.SeeDeleted(9, "a");
    });

    [Fact]
    public void After_a_gap_the_checker_continues_from_the_keys_that_were_read() => Check("a read has a wrong answer", (script, isDoctored) =>
    {
        Row unseen = script.SendPut("a", 3, Outcome.Done);
        script.Read(CallKind.Range, 3, unseen);
        Row read = script.SendPut("a", 5, Outcome.Done, unseen);
        script.See(read, followsGap: true);
        script.Read(CallKind.Range, 5, isDoctored ? unseen : read);
    });

    [Fact]
    public void A_put_that_is_lost_in_a_gap_is_detected() => Check("an acknowledged write is lost", (script, isDoctored) =>
    {
        Row old = script.Put("a", 2), written = script.SendPut("a", 3, Outcome.Done, old);
        script.SeeAfterGap(4, isDoctored ? old : written);
    });

    private static void GrantWithKeys(Script script, params string[] keys)
    {
        script.Call(CallKind.Grant, Done, lease: Lease, seconds: 2);
        foreach ((int i, string key) in keys.Index()) script.Put(key, 2 + i, lease: Lease);
    }

    private static void Check(string result, Action<Script, bool> play)
    {
        Assert.Null(Script.StoreViolationOf(script => play(script, false)));
        Assert.Equal(result, Script.StoreViolationOf(script => play(script, true)));
    }
}
