using System.Globalization;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Rounds;

/// <summary>What is done to a cluster. The same for the test and for <c>make rounds</c>, which says more through the environment.</summary>
/// <param name="Rounds">How many, of all modes together; what befalls which nodes in each is drawn.</param>
/// <param name="KillAllRounds">Kills of all three at once, after those.</param>
/// <param name="Operations">The least that the clients do in a round.</param>
/// <param name="Victims">How many nodes a kill or a stop befalls at once, which ones is drawn: 1, or 2, a majority; null: that is drawn too.</param>
/// <param name="Faults">What may befall nodes.</param>
/// <param name="Modes">Ways to keep log and state, one cluster each.</param>
/// <param name="Seed">Every choice that is made here; what threads and disks do is not in its hands.</param>
/// <param name="HistoryPath">Where the history is kept; null: nowhere, unless it is refused.</param>
internal sealed record RoundsPlan(
    int Rounds, int KillAllRounds, int Operations, int? Victims, IReadOnlyList<RoundFault> Faults, IReadOnlyList<StorageMode> Modes, int Seed,
    string? HistoryPath)
{
    private const string DefaultFaults = "kill,stop,swap,copy,rollback";

    public static RoundsPlan FromEnvironment() => new(
        Number("DENGINE_ROUNDS") ?? 3,
        Number("DENGINE_KILL_ALL") ?? 1,
        Number("DENGINE_OPERATIONS") ?? 300,
        Number("DENGINE_VICTIMS"),
        [.. Words("DENGINE_FAULTS", DefaultFaults).Select(word => Enum.Parse<RoundFault>(word, ignoreCase: true))],
        [.. Words("DENGINE_MODES", StorageMode.All[0].Name).Select(StorageMode.Of)],
        Number("DENGINE_SEED") ?? Random.Shared.Next(1_000_000),
        Text("DENGINE_HISTORY"));

    /// <summary>The same for one of its modes: an even share of the rounds.</summary>
    public RoundsPlan Share(StorageMode mode)
    {
        int modes = Modes.Count;
        int Even(int rounds) => (rounds + modes - 1) / modes;
        return this with { Rounds = Even(Rounds), KillAllRounds = Even(KillAllRounds), Modes = [mode] };
    }

    private static int? Number(string variable) =>
        Text(variable) is { } text ? int.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture) : null;

    private static string[] Words(string variable, string otherwise) =>
        (Text(variable) ?? otherwise).Split([',', ' '], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private static string? Text(string variable) => Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? text : null;
}

/// <summary>What befalls nodes in a round.</summary>
internal enum RoundFault
{
    /// <summary>One node or two are killed as kill -9 does, and started again a while later.</summary>
    Kill,

    /// <summary>One node or two stand still (SIGSTOP), and go on a while later.</summary>
    Stop,

    /// <summary>Two nodes are killed and get each other's directory.</summary>
    Swap,

    /// <summary>A node is killed and gets a copy of another one's directory.</summary>
    Copy,

    /// <summary>A node is killed and gets its own directory as it was a while ago.</summary>
    Rollback,
}
