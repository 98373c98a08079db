using System.Text;
using DEngine.Protocol.Client;
using DEngine.Protocol.Services;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Services;

namespace DEngine.Simulation.Workload;

/// <summary>
/// Generates calls to the <see cref="AlarmService"/> that have unusual options or are mistaken. A call that the service cannot read must be rejected before it
/// enters the log, where it would halt every replica.
/// </summary>
internal static class UnusualCallGenerator
{
    private const string UnknownMessage = "Unknown", UnknownService = "Elsewhere";

    /// <returns>The call's <see cref="CallText"/>.</returns>
    public static byte[] Generate(Dice dice)
    {
        int token = dice.Next(4);
        return dice.Next(10) switch
        {
            0 => AlarmService.Encode(new AlarmService.SetAlarm(new($"a{token}", Timeout.Infinite, token))),
            1 => AlarmService.Encode(new AlarmService.Cancel($"a{token}")),
            2 or 3 => Encoding.UTF8.GetBytes($"{dice.Pick(UnknownMessage, UnknownService, UnknownService, nameof(AlarmService.Alarm))}:{{}}"),
            4 => Encoding.UTF8.GetBytes($"{nameof(AlarmService.Note)}:{dice.Pick("null", "{", "[]", """{"Token":"one"}""")}"),

            // The first two keys and the next two are spellings of each other. The last one is not a valid quoted string.
            _ => AlarmService.Encode(
                new AlarmService.Note(token), dice.Pick($"k{token}", $"\"k{token}\"", $"k\\{token}", $"\"k\\\\{token}\"", $"\"k\\{token}\"")),
        };
    }

    /// <summary>Encodes a call. One with an unknown name comes from the network or from a host, or is a batch, which no service accepts.</summary>
    public static CommandBuffer Encode(ServiceCommand.Call call, ulong number)
    {
        byte[] prefix = NamePrefix.Of(call.Message == UnknownService ? UnknownService : MachineDefinition.Name);
        if (call.Message is not (UnknownMessage or UnknownService)) return call.Encode(prefix);
        return number % 3 == 0 ? CommandBatch.Encode(prefix, [call.Json, call.Json]) : (call with { IsRemote = number % 3 == 1 }).Encode(prefix);
    }
}
