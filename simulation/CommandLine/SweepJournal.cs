using System.Reflection;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Simulation.Runs;

namespace DEngine.Simulation.CommandLine;

/// <summary>
/// The file from which a sweep resumes. It has one JSON object per line: a header, and then the outcome of each finished seed. A seed without a complete line
/// runs again, so the process may be killed at any moment. Not thread-safe.
/// </summary>
internal sealed class SweepJournal(FileStream file) : IDisposable
{
    /// <summary>Identifies the code that determines the outcome of a seed.</summary>
    private static readonly string Build = HashAssemblies();

    /// <summary>Opens or creates a journal, and locks it against other sweeps.</summary>
    public static SweepJournal Open(string path)
    {
        if (Path.GetDirectoryName(path) is { Length: > 0 } directory) Directory.CreateDirectory(directory);
        return new SweepJournal(new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, bufferSize: 0));
    }

    /// <summary>Returns the recorded outcomes, and prepares the file for new ones.</summary>
    /// <param name="options">The command-line options that determine which seeds run and what is recorded.</param>
    /// <exception cref="InvalidDataException">The file is not a journal of this build and these options. It is left unchanged.</exception>
    public List<SeedOutcome> Resume(string options)
    {
        if (file.Length == 0)
        {
            Append(new JournalHeader(Build, options), JournalContext.Default.JournalHeader);
            return [];
        }

        byte[] bytes = new byte[file.Length];
        file.ReadExactly(bytes);
        ReadOnlySpan<byte> rest = bytes;
        if (TakeLine(ref rest, JournalContext.Default.JournalHeader) is not { Build: not null, Options: not null } header)
            throw new InvalidDataException("This file is not the journal of a sweep. Specify a journal, or a file that does not exist yet.");
        if (header.Build != Build)
        {
            throw new InvalidDataException(
                $"This journal was written by another build of the simulator ({header.Build}, and this is {Build}), so its results do not apply. "
                + "Resume with that build, or delete the file to start again.");
        }

        if (header.Options != options)
        {
            throw new InvalidDataException(
                $"This journal belongs to a sweep with \"{header.Options}\", and not \"{options}\". Resume with the same options, or specify another file.");
        }

        List<SeedOutcome> outcomes = [];
        while (TakeLine(ref rest, JournalContext.Default.SeedOutcome) is { } outcome) outcomes.Add(outcome);
        file.SetLength(bytes.Length - rest.Length);
        return outcomes;
    }

    public void Add(SeedOutcome outcome) => Append(outcome, JournalContext.Default.SeedOutcome);

    public void Dispose() => file.Dispose();

    private static string HashAssemblies()
    {
        Assembly simulator = typeof(Simulator).Assembly;
        IEnumerable<Assembly> engine =
            simulator.GetReferencedAssemblies().Where(name => name.FullName.StartsWith("DEngine.", StringComparison.Ordinal)).Select(Assembly.Load);
        Assembly[] assemblies = [typeof(SweepJournal).Assembly, simulator, .. engine];
        return Convert.ToHexStringLower(SHA256.HashData([.. assemblies.SelectMany(each => each.ManifestModule.ModuleVersionId.ToByteArray())]), 0, 8);
    }

    /// <summary>Parses and consumes the first line. Returns null, and consumes nothing, if the line is incomplete or corrupted.</summary>
    private static T? TakeLine<T>(ref ReadOnlySpan<byte> rest, JsonTypeInfo<T> type) where T : class
    {
        int end = rest.IndexOf((byte)'\n');
        try
        {
            if (end < 0 || JsonSerializer.Deserialize(rest[..end], type) is not { } value) return null;
            rest = rest[(end + 1)..];
            return value;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private void Append<T>(T value, JsonTypeInfo<T> type) => file.Write([.. JsonSerializer.SerializeToUtf8Bytes(value, type), (byte)'\n']);
}

/// <summary>The first line of a journal.</summary>
internal sealed record JournalHeader(string? Build, string? Options);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
    UseStringEnumConverter = true)]
[JsonSerializable(typeof(JournalHeader))]
[JsonSerializable(typeof(SeedOutcome))]
internal sealed partial class JournalContext : JsonSerializerContext;
