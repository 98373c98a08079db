using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>Reads and writes the value of the setting <c>hardship</c>: <c>no</c>, one lasting fault, or two that are joined by <c>and</c>.</summary>
internal static class HardshipWords
{
    private static readonly (string Word, Hardship Fault)[] Faults =
    [
        ("lost-disk", Hardship.LostDisk), ("full-disks", Hardship.FullDisks), ("missing-pages", Hardship.MissingPages),
        ("failing-reads", Hardship.FailingReads), ("smaller-disk", Hardship.SmallerDisk), ("slow-commands", Hardship.SlowCommands),
        ("member-down", Hardship.MemberDown), ("corrupted-state", Hardship.CorruptedState),
    ];

    public static string Write(Hardship faults) =>
        string.Join(" and ", Faults.Where(known => faults.HasFlag(known.Fault)).Select(known => known.Word).DefaultIfEmpty("no"));

    public static Hardship Read(Words words)
    {
        if (words.Skip("no")) return Hardship.None;
        Hardship first = ReadOne(words);
        if (!words.Skip("and")) return first;
        Hardship both = first | ReadOne(words);
        return both.HasFlag(Hardship.SlowCommands) ? throw words.Wrong("slow-commands cannot be combined with another hardship") : both;
    }

    private static Hardship ReadOne(Words words) => Array.FindIndex(Faults, known => words.Skip(known.Word)) is >= 0 and var found
        ? Faults[found].Fault
        : throw words.Wrong($"'{words.Peek}' is not one of no, {string.Join(", ", Faults.Select(known => known.Word))}");
}
