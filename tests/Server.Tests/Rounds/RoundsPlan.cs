using System.Globalization;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Rounds;

/// <summary>What is done to a cluster. The same for the test and for <c>make rounds</c>, which says more through the environment.</summary>
/// <param name="Rounds">How many, of all modes together; what befalls which nodes in each is drawn.</param>
/// <param name="Operations">The least that the clients do in a round.</param>
/// <param name="Faults">What may befall nodes.</param>
/// <param name="Modes">Ways to keep log and state, one cluster each.</param>
/// <param name="Seed">Every choice that is made here; what threads and disks do is not in its hands.</param>
/// <param name="HistoryPath">Where the history is kept; null: nowhere, unless it is refused.</param>
internal sealed record RoundsPlan(int Rounds, int Operations, IReadOnlyList<RoundFault> Faults, IReadOnlyList<StorageMode> Modes, int Seed, string? HistoryPath)
{
    private const string DefaultFaults = "swap,copy,rollback";

    public static RoundsPlan FromEnvironment() => new(
        Number("DENGINE_ROUNDS") ?? 1,
        Number("DENGINE_OPERATIONS") ?? 300,
        [.. Words("DENGINE_FAULTS", DefaultFaults).Select(word => Enum.Parse<RoundFault>(word, ignoreCase: true))],
        [.. Words("DENGINE_MODES", StorageMode.All[0].Name).Select(StorageMode.Of)],
        Number("DENGINE_SEED") ?? Random.Shared.Next(1_000_000),
        Text("DENGINE_HISTORY"));

    /// <summary>The same for one of its modes: an even share of the rounds.</summary>
    public RoundsPlan Share(StorageMode mode) => this with { Rounds = (Rounds + Modes.Count - 1) / Modes.Count, Modes = [mode] };

    private static int? Number(string variable) =>
        Text(variable) is { } text ? int.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture) : null;

    private static string[] Words(string variable, string otherwise) =>
        (Text(variable) ?? otherwise).Split([',', ' '], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private static string? Text(string variable) => Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? text : null;
}

/// <summary>What befalls data directories in a round. Kills and freezes are faults of <c>make torture</c>.</summary>
internal enum RoundFault
{
    /// <summary>Two nodes are killed and get each other's directory.</summary>
    Swap,

    /// <summary>A node is killed and gets a copy of another one's directory.</summary>
    Copy,

    /// <summary>A node is killed and gets its own directory as it was a while ago.</summary>
    Rollback,
}
