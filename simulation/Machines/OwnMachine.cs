using System.Collections.Immutable;
using DEngine.Core.StateMachine;
using DEngine.Simulation.Machines.Services;

namespace DEngine.Simulation.Machines;

/// <summary>A state machine that runs beside the store on every simulated node, what clients ask of it, and what is right.</summary>
/// <param name="Create">Makes an empty one.</param>
/// <param name="MakeCommand">Draws a command.</param>
/// <param name="CreateModel">Makes the judge of one run.</param>
internal sealed record OwnMachine(Func<IStateMachine> Create, Func<Dice, byte[]> MakeCommand, Func<Action<Applied<IStateMachine, byte[], byte[]>>> CreateModel)
{
    public const string Name = "own", PartnerName = "partner";

    /// <summary>Makes a second service, which runs beside it and has no reference replica; null: there is none.</summary>
    public Func<IStateMachine>? CreatePartner { get; init; }

    /// <summary>Owns the instances that the factories create, and is disposed of after each run. Null for the simulator's own state machines.</summary>
    public MachineInstances? Instances { get; init; }

    /// <summary>Makes an empty one of the release before; null: all nodes run one release.</summary>
    public Func<IStateMachine>? CreateOld { get; init; }

    /// <summary>Whether it is a service, whose commands are <see cref="Services.CallText"/>.</summary>
    public bool IsService { get; init; }

    /// <summary>It may use all that the newest feature level has, so its cluster must be formed at that level.</summary>
    public bool NeedsNewCluster { get; init; }

    /// <summary>Some of its runs change users and roles, so its calls may be refused.</summary>
    public bool MayRequireLogins { get; init; }

    /// <summary>Its code has faults, so replicas may halt.</summary>
    public bool MayFail { get; init; }

    /// <summary>Makes a client that draws its commands in place of <see cref="MakeCommand"/>; null: commands depend on the dice alone.</summary>
    public Func<MachineClient>? CreateClient { get; init; }

    /// <summary>The longest time that is skipped before a command; see <see cref="MachineClock"/>.</summary>
    public TimeSpan TimeSkipMax { get; init; }

    /// <summary>How the outside world answers each type of call, by the name of its request.</summary>
    public ImmutableDictionary<string, Answerer> Answerers { get; init; } = ImmutableDictionary<string, Answerer>.Empty;

    /// <summary>A command as one word of a scenario. JSON stays readable.</summary>
    public static string Escape(byte[] command) =>
        command.Length == 0 ? "%" : string.Concat(command.Select((sign, i) => IsPlain((char)sign, i == command.Length - 1) ? $"{(char)sign}" : $"%{sign:X2}"));

    /// <exception cref="FormatException">A per cent sign is followed by no hexadecimal number.</exception>
    public static byte[] Unescape(string word)
    {
        List<byte> bytes = [];
        for (int i = 0; i < word.Length; i++)
        {
            if (word[i] != '%') bytes.Add((byte)word[i]);
            else if ((i += 2) < word.Length) bytes.AddRange(Convert.FromHexString(word.AsSpan(i - 1, 2)));
        }

        return [.. bytes];
    }

    private static bool IsPlain(char sign, bool isLast) => sign is > ' ' and <= '~' and not ('%' or '#') && !(isLast && sign is '.' or ',');
}
