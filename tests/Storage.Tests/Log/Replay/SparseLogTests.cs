using DEngine.Protocol.Log;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Tests.Wal.Replay;

/// <summary>
/// Tests which entries of a corrupted log are known to follow each other. In a script, "2:5" is the entry with term 2 and index 5, and "+2:5"
/// is a fill record (that entry, repaired from a peer). "?" is a region that is unreadable now but was readable when the later records were
/// written. From "seen" onward, the writer knew of the corruption, and from "unseen" onward it did not. Play maps the other words to calls.
/// A result lists the entries before the first gap, followed by each other piece (a run of consecutive entries) after a "|".
/// </summary>
public sealed class SparseLogTests
{
    [Theory]
    [InlineData("1:1 2:2 3:3", "1:1 2:2 3:3")]
    [InlineData("1:1 1:2 1:3 2:2", "1:1 2:2")]
    [InlineData("1:1 1:2 2:2", "1:1 2:2")]
    [InlineData("1:1 ? 1:2", "1:1 1:2")]
    [InlineData("1:1 ? 1:3", "1:1 | 1:3")]
    [InlineData("1:1 ? 2:2", "1:1 | 2:2")]
    [InlineData("? 1:2", "| 1:2")]
    [InlineData("1:1 ? seen 2:2", "1:1 2:2")]
    [InlineData("1:1 ? 2:2 3:3", "1:1 | 2:2 3:3")]
    [InlineData("1:1 1:2 ? 1:3 2:2", "1:1 2:2")]
    [InlineData("1:1 ? 2:2 3:2", "1:1 | 3:2")]
    [InlineData("1:1 2:2 ? 3:3 4:2", "1:1 | 4:2")]
    [InlineData("1:1 +1:2 ? 2:3", "1:1 1:2 | 2:3")]
    public void Two_entries_are_joined_only_if_the_first_certainly_came_before_the_second(string script, string expected) => Check(script, expected);

    [Theory]
    [InlineData("1:1 ? 3:4 seen +2:2 +2:3", "1:1 2:2 2:3 | 3:4")]
    [InlineData("1:1 ? 4:4 seen +2:2 +3:3", "1:1 2:2 3:3 | 4:4")]
    [InlineData("1:1 ? 1:3 ? 1:5 seen +1:2 +1:4", "1:1 1:2 1:3 1:4 1:5")]
    [InlineData("1:1 ? 1:3 +1:2 +1:2", "1:1 1:2 1:3")]
    [InlineData("? 1:2 seen +1:1", "1:1 1:2")]
    [InlineData("1:1 ? +2:2", "1:1 | 2:2")]
    [InlineData("1:1 ? +2:2 seen", "1:1 | 2:2")]
    [InlineData("1:1 ? +2:2 3:3", "1:1 | 2:2 3:3")]
    [InlineData("1:1 2:2 ? +2:2", "1:1 2:2")]
    [InlineData("1:1 2:2 ? +3:2", "1:1 | 3:2")]
    [InlineData("1:1 ? 2:2 +2:2", "1:1 | 2:2")]
    [InlineData("1:1 ? 2:2 +3:2", "1:1 | 3:2")]
    [InlineData("1:1 unseen +2:2", "1:1 2:2")]
    [InlineData("1:1 ? 2:2 seen +2:2", "1:1 2:2")]
    [InlineData("1:1 2:2 3:3 4:4 +2:2 +3:3", "1:1 2:2 3:3 4:4")]
    public void A_fill_record_replaces_only_its_own_index_and_keeps_later_entries(string script, string expected) => Check(script, expected);

    [Theory]
    [InlineData("1:1 ? 3:4 seen +2:2 +2:3 end", "1:1 2:2 2:3 3:4")]
    [InlineData("1:1 ? 3:3 seen +2:2 4:4", "1:1 2:2 3:3 4:4")]
    [InlineData("1:1 ? 3:3 seen +2:2 4:3", "1:1 2:2 4:3")]
    [InlineData("1:1 ? 3:3 3:4 seen +2:2 cut=4", "1:1 2:2 3:3")]
    [InlineData("1:1 ? 3:3 3:4 seen +2:2 aside=3", "1:1 2:2 | 3:3 3:4")]
    [InlineData("1:1 ? 3:3 3:4 seen +2:2 aside=2", "1:1 | 2:2 | 3:3 3:4")]
    [InlineData("1:1 ? 3:4 +2:2 +2:3 end", "1:1 | 2:2 2:3 | 3:4")]
    [InlineData("1:1 1:2 3:3 +2:2 end", "1:1 2:2 | 3:3")]
    [InlineData("1:1 ? 3:3 3:4 seen +2:2 end unseen 5:5", "1:1 2:2 3:3 3:4 5:5")]
    [InlineData("1:1 ? 3:3 ? 4:4 seen +2:2 end unseen 5:5", "1:1 2:2 3:3 | 4:4 | 5:5")]
    [InlineData("1:1 +1:2 end", "1:1 1:2")]
    [InlineData("1:1 +1:2 ? seen end", "1:1 1:2")]
    public void Entries_after_a_repaired_gap_are_joined_to_it_once_the_node_has_continued_from_them(string script, string expected) => Check(script, expected);

    [Theory]
    [InlineData("1:1 ? 2:2 seen life end", "1:1 | 2:2")]
    [InlineData("1:1 ? 2:2 seen life 2:3", "1:1 | 2:2 2:3")]
    [InlineData("1:1 ? 2:2 seen +2:3 2:4 life end", "1:1 | 2:2 2:3 2:4")]
    [InlineData("1:1 ? 2:2 seen +2:3 cut=4 life end", "1:1 | 2:2 2:3")]
    [InlineData("1:1 ? 2:2 seen +2:3 end life end", "1:1 | 2:2 2:3")]
    public void The_end_of_a_recovery_closes_no_gap_that_was_not_repaired(string script, string expected) => Check(script, expected);

    [Theory]
    [InlineData("1:1 1:2 1:3 cut=3", "1:1 1:2")]
    [InlineData("1:1 1:2 cut=3", "1:1 1:2")]
    [InlineData("1:1 +1:2 cut=2", "1:1")]
    [InlineData("1:1 1:2 unseen cut=2 2:2", "1:1 2:2")]
    [InlineData("1:1 1:2 ? cut=2 2:2", "1:1 | 2:2")]
    [InlineData("1:1 1:2 unseen cut=4 2:3", "1:1 1:2 | 2:3")]
    [InlineData("1:1 +1:2 clear", "")]
    public void A_truncation_removes_a_suffix_and_confirms_only_an_entry_that_was_certain(string script, string expected) => Check(script, expected);

    [Theory]
    [InlineData("1:1 1:2 1:3 aside=2", "1:1 | 1:2 1:3")]
    [InlineData("1:1 1:2 1:3 aside=2 well", "1:1")]
    [InlineData("1:1 1:2 cut=1", "")]
    [InlineData("1:1 1:2 cut=1 keep", "| 1:1 1:2")]
    [InlineData("1:1 1:2 cut=1 keep keep", "| 1:1 1:2")]
    [InlineData("1:1 cut=1 2:1 keep", "2:1")]
    [InlineData("1:1 1:2 cut=2 keep", "1:1")]
    [InlineData("1:1 ? 1:3 forget +1:2", "1:1 1:2 | 1:3")]
    [InlineData("1:1 ? 2:2 forget well", "1:1")]
    [InlineData("1:1 ? +2:2 forget well", "1:1")]
    public void Entries_removed_from_a_corrupted_log_are_kept_for_peers_until_the_recovery_ends(string script, string expected) => Check(script, expected);

    [Theory]
    [InlineData("1:1 1:2 ? seen life unseen 2:3", "1:1 1:2 2:3")]
    [InlineData("1:1 ? 2:2 seen life unseen 3:3", "1:1 | 2:2 | 3:3")]
    [InlineData("1:1 1:2 unseen life 2:3", "1:1 1:2 | 2:3")]
    [InlineData("1:1 +1:2 unseen life 2:3", "1:1 1:2 | 2:3")]
    public void An_incarnation_confirms_the_entries_before_the_first_gap_only_if_it_saw_the_same_gaps(string script, string expected) =>
        Check(script, expected);

    [Theory]
    [InlineData("1:1 2:2 3:3 4:4 drop=3", "3:3 4:4")]
    [InlineData("1:1 +1:2 +1:3 drop=3", "1:3")]
    [InlineData("1:1 2:2 2:3 ? 3:4 drop=3", "2:3 | 3:4")]
    public void A_drop_removes_a_prefix_and_leaves_the_rest_joined_as_it_was(string script, string expected) => Check(script, expected, first: 3);

    [Theory]
    [InlineData("", true, "")]
    [InlineData("1:1 1:2", true, "")]
    [InlineData("1:1 1:2 ?", false, "")]
    [InlineData("1:1 ? 1:2", true, "")]
    [InlineData("1:1 ? 1:3 ? 1:5 1:6", false, "1:5 1:6")]
    [InlineData("1:1 ? 1:3 ?", false, "")]
    [InlineData("1:1 ? 1:3 +1:2", true, "")]
    [InlineData("1:1 1:2 ? cut=2", false, "")]
    [InlineData("1:1 1:2 ? seen cut=2", true, "")]
    [InlineData("1:1 1:2 unseen cut=3", true, "")]
    [InlineData("1:1 1:2 unseen cut=4", false, "")]
    [InlineData("1:1 1:2 1:3 unseen cut=3 cut=4", false, "")]
    [InlineData("1:1 1:2 unseen clear 2:3 cut=3", false, "")]
    public void A_log_is_complete_or_has_a_last_piece_only_if_its_end_is_known(string script, bool isWhole, string behindGaps)
    {
        Assert.Equal(isWhole, Play(script).IsComplete(1));
        Assert.Equal(behindGaps, EntryText.Of(Play(script).AfterLastGap(1)));
    }

    [Theory]
    [InlineData("? 1:3", "0:0", false)]
    [InlineData("1:1 ? 1:3", "1:4", false)]
    [InlineData("1:1 1:2 ? 1:4", "1:2", false)]
    [InlineData("1:1 ? 1:3", "1:3", true)]
    [InlineData("1:1 2:2 ? 2:4 3:5", "3:5", true)]
    [InlineData("1:1 ? 1:3", "2:3", false)]
    [InlineData("1:1 ? seen 2:3", "1:3", false)]
    [InlineData("1:1 ? 3:4", "2:2", true)]
    [InlineData("1:1 ? 3:4", "2:3", false)]
    [InlineData("1:1 ? 3:4", "3:3", true)]
    [InlineData("1:1 2:2 3:3 drop=3", "2:2", true)]
    [InlineData("1:1 2:2 3:3 drop=3", "1:2", false)]
    public void A_snapshot_covers_a_gap_unless_the_later_entries_may_contradict_it(string script, string snapshot, bool covers) =>
        Assert.Equal(covers, Play(script).ContinuesFrom(EntryText.Position(snapshot), 1));

    private static void Check(string script, string expected, long first = 1) =>
        Assert.Equal(expected, EntryText.Of(Play(script).BeforeFirstGap(first), Play(script).PiecesAfterGap(first)));

    private static SparseLog Play(string script)
    {
        var log = new SparseLog();
        foreach (string step in script.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            if (step == "?") log.OnUnreadableRegion();
            Action act = step.Split('=') switch
            {
                ["?" or "unseen"] => () => log.WriterKnewAllCorruption = false,
                ["seen"] => () => log.WriterKnewAllCorruption = true,
                ["end"] => log.EndFill,
                ["life"] => () => log.BeginIncarnation(1),
                ["forget"] => () => log.SetAsideAfterGap(1),
                ["keep"] => log.SetAsideEmptiedEntries,
                ["well"] => log.ForgetPieces,
                ["clear"] => log.Clear,
                ["cut", string from] => () => log.Truncate(EntryText.Number(from), setsAside: false),
                ["aside", string from] => () => log.Truncate(EntryText.Number(from), setsAside: true),
                ["drop", string before] => () => log.Drop(EntryText.Number(before)),
                [['+', .. string fill]] => () => log.Fill(Make(fill)),
                _ => () => log.Add(Make(step)),
            };
            act();
        }

        return log;
    }

    private static Entry Make(string position) => new(EntryText.Position(position), EntryKind.Command, default);
}
