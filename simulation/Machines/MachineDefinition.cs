using System.Collections.Immutable;
using DEngine.Core.StateMachine;
using DEngine.Simulation.Machines.Services;

namespace DEngine.Simulation.Machines;

/// <summary>
/// Describes an application state machine that runs next to the store on every simulated node, the commands that clients send to it, and the model that checks
/// it.
/// </summary>
/// <param name="Create">Creates an empty state machine.</param>
/// <param name="MakeCommand">Generates a random command.</param>
/// <param name="CreateModel">Creates the model that checks one run.</param>
internal sealed record MachineDefinition(
    Func<IStateMachine> Create, Func<Dice, byte[]> MakeCommand, Func<Action<Applied<IStateMachine, byte[], byte[]>>> CreateModel)
{
    public const string Name = "own", PartnerName = "partner";

    /// <summary>Creates a second service, which runs next to this one and has no reference replica. It is null if there is no second service.</summary>
    public Func<IStateMachine>? CreatePartner { get; init; }

    /// <summary>Owns the instances that the factories create, and is disposed of after each run. Null for the simulator's own state machines.</summary>
    public MachineInstances? Instances { get; init; }

    /// <summary>Creates an empty state machine of the previous release. It is null if all nodes run the same release.</summary>
    public Func<IStateMachine>? CreateOld { get; init; }

    /// <summary>Whether it is a service, whose commands are <see cref="Services.CallText"/>.</summary>
    public bool IsService { get; init; }

    /// <summary>Whether some of its runs change users and roles, so that its calls may be rejected.</summary>
    public bool MayRequireAuthentication { get; init; }

    /// <summary>Whether its code has faults, so that replicas may halt.</summary>
    public bool MayFail { get; init; }

    /// <summary>
    /// Creates a client that generates its commands in place of <see cref="MakeCommand"/>. It is null if commands depend only on random numbers.
    /// </summary>
    public Func<MachineClient>? CreateClient { get; init; }

    /// <summary>The number of commands after which clients send only a few more. It keeps runs with expensive commands short.</summary>
    public int FrequentCommandsMax { get; init; } = int.MaxValue;

    /// <summary>The longest time that is skipped before a command; see <see cref="MachineClock"/>.</summary>
    public TimeSpan TimeSkipMax { get; init; }

    /// <summary>How the simulated external system responds to each type of call, keyed by the name of its request.</summary>
    public ImmutableDictionary<string, CallResponder> Responders { get; init; } = ImmutableDictionary<string, CallResponder>.Empty;

    /// <summary>Encodes a command as a single word of a scenario. JSON stays readable.</summary>
    public static string Escape(byte[] command) =>
        command.Length == 0 ? "%" : string.Concat(command.Select((sign, i) => IsPlain((char)sign, i == command.Length - 1) ? $"{(char)sign}" : $"%{sign:X2}"));

    /// <exception cref="FormatException">A percent sign is not followed by a hexadecimal number.</exception>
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
