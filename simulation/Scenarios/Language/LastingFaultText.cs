using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>Reads and writes the value of the setting <c>hardship</c>: <c>no</c>, one lasting fault, or two that are joined by <c>and</c>.</summary>
internal static class LastingFaultText
{
    private static readonly (string Word, LastingFault Fault)[] Faults =
    [
        ("lost-disk", LastingFault.LostDisk), ("full-disks", LastingFault.FullDisks), ("missing-pages", LastingFault.MissingPages),
        ("failing-reads", LastingFault.FailingReads), ("smaller-disk", LastingFault.SmallerDisk), ("slow-commands", LastingFault.SlowCommands),
        ("member-down", LastingFault.MemberDown), ("corrupted-state", LastingFault.CorruptedState),
    ];

    public static string Write(LastingFault faults) =>
        string.Join(" and ", Faults.Where(known => faults.HasFlag(known.Fault)).Select(known => known.Word).DefaultIfEmpty("no"));

    public static LastingFault Read(Words words)
    {
        if (words.Skip("no")) return LastingFault.None;
        LastingFault first = ReadOne(words);
        if (!words.Skip("and")) return first;
        LastingFault both = first | ReadOne(words);
        return both.HasFlag(LastingFault.SlowCommands)
            ? throw words.SyntaxError("slow-commands cannot be combined with another lasting fault in 'hardship'")
            : both;
    }

    private static LastingFault ReadOne(Words words) => Array.FindIndex(Faults, known => words.Skip(known.Word)) is >= 0 and var found
        ? Faults[found].Fault
        : throw words.SyntaxError($"'{words.Peek}' is not one of no, {string.Join(", ", Faults.Select(known => known.Word))}");
}
