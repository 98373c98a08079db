using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using SharpFuzz;

namespace DEngine.Server.Tests.Fuzzing;

/// <summary>Implements <c>make fuzz</c>, which runs AFL++ on each target in turn, in an instrumented copy of this program.</summary>
internal static class FuzzCommand
{
    public const string WorkerVerb = "fuzz-worker";

    private const int HangMs = 10_000, InputBytesMax = 16 << 10;

    private static readonly string[] Libraries = ["Protocol", "Core", "Storage", "Hosting", "AspNetCore", "Etcd"];

    /// <returns>0 if nothing was found, 1 if there are findings, and 2 if the fuzzer could not run.</returns>
    public static int Run(string output, string minutes, string[] names)
    {
        if (!double.TryParse(minutes, CultureInfo.InvariantCulture, out double total) || total is not (> 0 and <= 100_000))
            return Fail($"MINUTES is \"{minutes}\"; give a number from above 0 to 100000, such as MINUTES=30.");
        string[] known = [.. FuzzTarget.All.Select(target => target.Name)];
        if (names.Except(known).FirstOrDefault() is { } unknown) return Fail($"There is no target \"{unknown}\". The targets are {string.Join(", ", known)}.");
        if (names.Length == 0) names = known;

        // A directory for each run, so that no run removes what another has found.
        string directory = Path.GetFullPath(Path.Combine(output, DateTime.UtcNow.ToString("yyyyMMdd-HHmmss", CultureInfo.InvariantCulture)));
        string copy = Path.Combine(directory, "bin");
        try
        {
            string program = Instrument(copy);
            int seconds = (int)Math.Ceiling(total * 60 / names.Length);
            return names.Max(name => Fuzz(FuzzTarget.Named(name), program, Path.Combine(directory, name), seconds));
        }
        catch (Win32Exception error)
        {
            return Fail($"afl-fuzz cannot be started: {error.Message} Install it (Debian and Ubuntu: `sudo apt-get install afl++`).");
        }
        finally
        {
            Directory.Delete(copy, recursive: true);
        }
    }

    /// <summary>The process that AFL++ drives. Without AFL++ it runs its standard input once, which reproduces a finding.</summary>
    public static int Serve(string name)
    {
        var target = FuzzTarget.Named(name);
        Fuzzer.OutOfProcess.Run((Stream stream) =>
        {
            using var input = new MemoryStream();
            stream.CopyTo(input);
            _ = target.Run(input.ToArray());
        });
        return 0;
    }

    private static string Instrument(string copy)
    {
        Directory.CreateDirectory(copy);
        foreach (string file in Directory.GetFiles(AppContext.BaseDirectory)) File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));
        foreach (string library in Libraries)
        {
            // Only the network code of the node parses a caller's bytes.
            string prefix = library == "Hosting" ? "DEngine.Network" : "DEngine";
            _ = Fuzzer.Instrument(Path.Combine(copy, $"DEngine.{library}.dll"), type => type.StartsWith(prefix, StringComparison.Ordinal), Options.Value);
        }

        return Path.Combine(copy, Path.GetFileName(typeof(FuzzCommand).Assembly.Location));
    }

    private static int Fuzz(FuzzTarget target, string program, string directory, int seconds)
    {
        string samples = Directory.CreateDirectory(Path.Combine(directory, "samples")).FullName, results = Path.Combine(directory, "default");
        foreach ((int number, byte[] sample) in target.Samples().Index()) File.WriteAllBytes(Path.Combine(samples, $"{number}"), sample);

        string[] arguments =
        [
            "-i", samples, "-o", directory, "-V", $"{seconds}", "-t", $"{HangMs}", "-G", $"{InputBytesMax}", "--", "dotnet", program, WorkerVerb, target.Name,
        ];
        var start = new ProcessStartInfo("afl-fuzz", arguments) { RedirectStandardOutput = true };

        // The program is not a native binary, and reports its exceptions itself. The machine needs no tuning for it.
        foreach (string setting in (string[])["SKIP_BIN_CHECK", "I_DONT_CARE_ABOUT_MISSING_CRASHES", "SKIP_CPUFREQ", "NO_AFFINITY", "NO_UI", "FAST_CAL"])
            start.Environment[$"AFL_{setting}"] = "1";

        // A killed runtime would leave its diagnostic socket in the temporary directory.
        start.Environment["DOTNET_EnableDiagnostics"] = "0";
        using Process fuzzer = Process.Start(start)!;
        string log = Path.Combine(directory, "afl.log");
        using (FileStream file = File.Create(log)) fuzzer.StandardOutput.BaseStream.CopyTo(file);
        fuzzer.WaitForExit();
        if (fuzzer.ExitCode != 0) return Fail($"{target.Name}: afl-fuzz has ended with code {fuzzer.ExitCode}. {log} says why.");

        Dictionary<string, string> figures = File.ReadLines(Path.Combine(results, "fuzzer_stats"))
            .Select(line => line.Split(':', 2, StringSplitOptions.TrimEntries)).ToDictionary(pair => pair[0], pair => pair[1]);
        string[] findings = [.. Directory.GetFiles(Path.Combine(results, "crashes"), "id*"), .. Directory.GetFiles(Path.Combine(results, "hangs"), "id*")];
        Console.WriteLine($"{target.Name}: {figures["execs_done"]} inputs, {figures["corpus_count"]} paths, {findings.Length} findings");
        foreach (string finding in findings.Take(5))
            Console.WriteLine($"  dotnet {typeof(FuzzCommand).Assembly.Location} {WorkerVerb} {target.Name} < '{finding}'");
        return findings.Length == 0 ? 0 : 1;
    }

    private static int Fail(string message)
    {
        Console.Error.WriteLine(message);
        return 2;
    }
}
