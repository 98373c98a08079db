using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using DEngine.Server.CommandLine.Access;
using DEngine.Tls;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>Starts the command of <c>dengine lock</c> as a shell would. It shares this process's standard streams, terminal and process group.</summary>
internal static class JobStart
{
    /// <summary>ENOEXEC, which a script without "#!" gets.</summary>
    private const int NoProgram = 8;

    /// <summary>ENOENT.</summary>
    private const int NoFile = 2;

    private const UnixFileMode Executable = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <exception cref="Win32Exception">It cannot be run.</exception>
    public static Process Start(string[] words, KeyLock held, bool keepsPassword)
    {
        ProcessStartInfo start = new(FindInPath(words[0]) ?? words[0], words[1..]);
        start.Environment["DENGINE_LOCK_KEY"] = held.Key;
        start.Environment["DENGINE_LOCK_FENCING_NUMBER"] = held.FencingNumber.ToString(CultureInfo.InvariantCulture);
        if (!keepsPassword)
        {
            LoginArguments.RemovePassword(start.Environment);
            _ = start.Environment.Remove(KeyPassword.Variable);
        }

        if (OperatingSystem.IsWindows()) return Process.Start(start)!;

        // The runtime ignores SIGPIPE, which a child would inherit. A signal that is caught has its default action there.
        Process? child = null;
        Signals.WithDefaultAction(Signals.BrokenPipe, () =>
        {
            using (Signals.Catch(Signals.BrokenPipe, _ => { })) child = StartProgramOrScript(start);
        });
        return child!;
    }

    private static Process StartProgramOrScript(ProcessStartInfo start)
    {
        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception e) when (e.NativeErrorCode == NoProgram)
        {
            start.ArgumentList.Insert(0, start.FileName);
            start.FileName = "/bin/sh";
            return Process.Start(start)!;
        }
    }

    /// <summary>.NET looks beside this program and in the working directory first, where any file of that name would take the command's place.</summary>
    private static string? FindInPath(string name)
    {
        if (OperatingSystem.IsWindows()) return null;
        if (name.Contains('/', StringComparison.Ordinal)) return File.Exists(name) && !Path.IsPathRooted(name) ? Path.Combine(Environment.CurrentDirectory, name) : null;
        foreach (string directory in (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':', StringSplitOptions.RemoveEmptyEntries))
        {
            FileInfo file = new(Path.Combine(directory, name));
            if (file.Exists && (file.UnixFileMode & Executable) != 0) return file.FullName;
        }

        throw new Win32Exception(NoFile);
    }
}
