using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;

namespace DEngine.Server.Tests.Processes;

/// <summary>The system calls of a process and its threads, in the order in which they were done.</summary>
internal static partial class Strace
{
    private static readonly Lazy<string?> WhyMissing = new(FindWhyMissing);

    /// <summary>The reason why strace cannot be used here, or null if it can.</summary>
    public static string? Missing => WhyMissing.Value;

    public static Process Start(string output, string calls, string program, params string[] arguments)
    {
        ProcessStartInfo start = new("strace") { RedirectStandardOutput = true, RedirectStandardError = true };
        foreach (string argument in Options(output, calls).Append(program).Concat(arguments)) start.ArgumentList.Add(argument);
        return Process.Start(start)!;
    }

    /// <summary>Returns strace's options: follow threads, print file names, and print 2,000 bytes of each write, optionally in hexadecimal.</summary>
    public static string[] Options(string output, string calls, bool hexadecimal = false)
    {
        string[] options = ["-f", "-y", "-s", "2000", "-e", "signal=none", "-e", $"trace={calls}", "-o", output];
        return hexadecimal ? ["-xx", .. options] : options;
    }

    /// <summary>Reads the calls in order of completion, one per line. A call that other calls interrupted in the output is reassembled.</summary>
    public static List<string> Read(string output)
    {
        var begun = new Dictionary<string, string>();
        var calls = new List<string>();
        foreach (string line in File.ReadLines(output))
        {
            Match match = Line().Match(line);
            if (!match.Success) continue;
            string thread = match.Groups["thread"].Value, text = match.Groups["text"].Value;
            if (text.EndsWith("<unfinished ...>", StringComparison.Ordinal)) begun[thread] = text[..^"<unfinished ...>".Length];
            else if (Resumed().Match(text) is { Success: true } resumed) calls.Add(begun.GetValueOrDefault(thread, "") + text[resumed.Length..]);
            else calls.Add(text);
        }
        return calls;
    }

    private static string? FindWhyMissing()
    {
        try
        {
            using Process process = Process.Start(new ProcessStartInfo("strace", ["-o", "/dev/null", "true"]) { RedirectStandardError = true })!;
            process.WaitForExit();
            return process.ExitCode == 0 ? null : "strace may not trace on this machine";
        }
        catch (Win32Exception)
        {
            return "no strace on this machine";
        }
    }

    [GeneratedRegex(@"^(?<thread>\d+)\s+(?<text>.*)$")]
    private static partial Regex Line();

    [GeneratedRegex(@"^<\.\.\. \w+ resumed>\s?")]
    private static partial Regex Resumed();
}
