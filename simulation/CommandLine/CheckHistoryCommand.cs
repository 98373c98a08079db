using System.CommandLine;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;
using DEngine.Simulation.Checking;
using DEngine.Simulation.Checking.Histories;

namespace DEngine.Simulation.CommandLine;

/// <summary>Implements <c>check</c>, which checks a history from any source for linearizability.</summary>
internal static class CheckHistoryCommand
{
    private const string StandardInput = "-";
    private static readonly string[] Models = ["register", "cas", "kv"];
    private static readonly JsonWriterOptions JsonOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <param name="input">The stream that <c>--history -</c> reads.</param>
    public static Command Create(Stream input)
    {
        var history = new Option<string>("--history")
        {
            Description = "The history file, with one JSON object per line. Use - to read standard input.",
            HelpName = "FILE",
            Required = true,
        };
        var model = new Option<string>("--model")
        {
            Description = "The operations to allow: register (read, write), cas (adds cas), or kv (adds cas, append and delete).",
            Required = true,
        };
        model.AcceptOnlyFromAmong(Models);
        var configurationsMax = new Option<int>("--configurations-max")
        {
            Description = "The maximum number of search states to keep for one key before reporting it as undecided. A million take at most 100 MB.",
            HelpName = "N",
            DefaultValueFactory = _ => LinearizabilityOptions.DefaultConfigurationsMax,
            CustomParser = WholeNumber.From(1),
        };
        var json = new Option<bool>("--json") { Description = "Print the verdict as one JSON object." };

        const string Description =
            "Check whether a history of operations is linearizable. "
            + "Exits with code 0 if it is, 1 if it is not or the check is undecided, and 2 if the arguments or the file are invalid.";
        var command = new Command("check", Description)
        {
            history,
            model,
            configurationsMax,
            json,
        };
        command.SetAction(parsed => Run(
            parsed.GetRequiredValue(history),
            parsed.GetRequiredValue(model),
            parsed.GetValue(configurationsMax),
            parsed.GetValue(json),
            input,
            parsed.InvocationConfiguration.Output,
            parsed.InvocationConfiguration.Error));
        return command;
    }

    private static int Run(
        string path, string modelName, int configurationsMax, bool asJson, Stream input, TextWriter output, TextWriter error)
    {
        LinearizabilityModel model = modelName switch
        {
            "register" => LinearizabilityModel.Register,
            "cas" => LinearizabilityModel.Cas,
            "kv" => LinearizabilityModel.KeyValue,
            _ => throw new InvalidOperationException($"no such model: {modelName}"),
        };

        string name = path == StandardInput ? "standard input" : path;
        History history;
        try
        {
            using Stream stream = path == StandardInput ? input : File.OpenRead(path);

            // Replacing invalid bytes could make two different values equal. An encoding without a byte order mark would do so in a file that has one.
            using var reader = new StreamReader(stream, new UTF8Encoding(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true));
            history = HistoryReader.Read(reader);
        }
        catch (HistoryFormatException e)
        {
            error.WriteLine($"{name}:{e.LineNumber}: {e.Reason}");
            return ExitCodes.UsageError;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            string reason = e is DecoderFallbackException ? "not UTF-8. Save the file as UTF-8; from Latin-1: iconv -f latin1 -t utf-8" : e.Message;
            error.WriteLine($"{name}: {reason}");
            return ExitCodes.UsageError;
        }

        // An empty history must not pass, or a recorder that wrote nothing would look like a correct system.
        if (history.Operations.Count == 0)
        {
            error.WriteLine($"{name}: the history contains no operations, so there is nothing to check");
            return ExitCodes.UsageError;
        }

        if (LinearizabilityChecker.FindForeign(history, model) is { } foreign)
        {
            error.WriteLine($"{name}: {foreign} is not supported by the model {modelName}");
            return ExitCodes.UsageError;
        }

        if (history.Operations.All(operation => operation.Key.Length == 0))
            error.WriteLine($"{name}: no line has a \"key\" field, so the history is checked as a single register");

        var options = new LinearizabilityOptions { ConfigurationsMax = configurationsMax };
        LinearizabilityResult result = LinearizabilityChecker.Check(history, model, options);
        output.WriteLine(asJson ? ToJson(result, modelName) : ToText(result));
        return result.Verdict == Verdict.Linearizable ? ExitCodes.Done : ExitCodes.CheckFailed;
    }

    private static string ToText(LinearizabilityResult result) =>
        result.Verdict == Verdict.Undecided ? $"{result} (see --configurations-max)" : result.ToString();

    private static string ToJson(LinearizabilityResult result, string modelName)
    {
        using var bytes = new MemoryStream();
        using (var json = new Utf8JsonWriter(bytes, JsonOptions))
        {
            json.WriteStartObject();
            json.WriteString("verdict", result.Verdict switch
            {
                Verdict.Linearizable => "linearizable",
                Verdict.NotLinearizable => "not_linearizable",
                Verdict.Undecided => "undecided",
                _ => throw new InvalidOperationException($"no such verdict: {result.Verdict}"),
            });
            json.WriteString("model", modelName);
            json.WriteNumber("operations", result.OperationCount);
            json.WriteNumber("keys", result.KeyCount);
            json.WriteNumber("configurations", result.Configurations);
            WriteStrings(json, "violating_keys", result.ViolatingKeys);
            WriteStrings(json, "undecided_keys", result.UndecidedKeys);
            if (result.Violation is { } violation)
            {
                json.WriteStartObject("violation");
                json.WriteString("key", violation.Key);
                json.WriteNumber("process", violation.Unplaceable.Process);
                json.WriteNumber("invoked_at", violation.Unplaceable.InvokedAtNanoseconds);
                if (violation.Unplaceable.CompletedAtNanoseconds is { } completedAt)
                    json.WriteNumber("completed_at", completedAt);
                json.WriteString("operation", violation.Unplaceable.ToString());
                json.WriteBoolean("is_earliest", violation.IsEarliest);
                json.WriteNumber("placed", violation.Placed.Count);
                WriteStrings(json, "concurrent", violation.Concurrent.Select(o => o.ToString()));
                json.WriteString("explanation", violation.Explanation);
                json.WriteEndObject();
            }

            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(bytes.GetBuffer(), 0, (int)bytes.Length);
    }

    private static void WriteStrings(Utf8JsonWriter json, string name, IEnumerable<string> values)
    {
        json.WriteStartArray(name);
        foreach (string value in values)
            json.WriteStringValue(value);
        json.WriteEndArray();
    }
}
