using System.Text.Json.Serialization;

namespace DEngine.Simulation.CommandLine;

/// <summary>The result of a run, as <c>--json</c> prints it.</summary>
internal sealed record RunLine(
    ulong Seed, string Verdict, string Reason, string Trace, double SimulatedSeconds, long Events, long Operations, long Faults);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(RunLine))]
internal sealed partial class RunLineContext : JsonSerializerContext;
