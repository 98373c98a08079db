using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>Finds, stops and kills descendants. Only Linux lists a process's children, and lets a process adopt orphans.</summary>
internal static class ProcessTree
{
    private const int SetName = 15, SetChildSubreaper = 36, AnyChild = -1, Interrupted = 4;

    /// <summary>Makes this process a subreaper on Linux, so that a descendant whose parent exits becomes a child of this process.</summary>
    public static void AdoptOrphans() => _ = OperatingSystem.IsLinux() && prctl(SetChildSubreaper, 1, 0, 0, 0) == 0;

    public static void Rename(string name) => _ = OperatingSystem.IsLinux() && prctl(SetName, Encoding.UTF8.GetBytes($"{name}\0"), 0, 0, 0) == 0;

    public static int[] ChildrenOf(int parent) =>
    [
        .. from thread in ReadOrEmpty(() => Directory.GetDirectories($"/proc/{parent}/task"))
           from id in ReadOrEmpty(() => File.ReadAllText($"{thread}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries))
           select int.Parse(id, CultureInfo.InvariantCulture),
    ];

    /// <summary>
    /// Lists a process and its descendants. Parents come before their children, so that signaling in this order lets no parent continue with its next step.
    /// </summary>
    public static IEnumerable<int> WithDescendants(int process) => ChildrenOf(process).SelectMany(WithDescendants).Prepend(process);

    /// <summary>
    /// Suspends a process and its descendants. Each process is stopped before its children are listed, so that none can start a child unnoticed.
    /// </summary>
    public static void Freeze(int process)
    {
        Signals.Send([process], Signals.Stop);
        Array.ForEach(ChildrenOf(process), Freeze);
    }

    /// <summary>Kills the descendants of this process, and waits until they have ended. Another user's process, as under sudo, is only waited for.</summary>
    /// <param name="command">The command's process ID, which is used on systems that cannot list a process's children.</param>
    /// <param name="spared">Children that are left alone, with their descendants.</param>
    public static void KillDescendants(int? command, int[] spared)
    {
        if (command is { } known && !File.Exists("/proc/thread-self/children")) KillUnlisted(known);

        // A process that escapes one round loses its parent in that round, and is a child in the next.
        while (ChildrenOf(Environment.ProcessId).Except(spared).ToArray() is [_, ..] children)
        {
            Signals.Send([.. children.SelectMany(WithDescendants)], Signals.Kill);
            foreach (int child in children) _ = WaitForChild(child);
        }
    }

    /// <returns>The child that exited and its exit code as a shell reports it, or null if there is no such child.</returns>
    public static (int Child, int ExitCode)? WaitForChild(int child = AnyChild)
    {
        int ended, status;
        do ended = waitpid(child, out status, 0);
        while (ended < 0 && Marshal.GetLastPInvokeError() == Interrupted);
        return ended < 0 ? null : (ended, (status & 0x7f) is > 0 and var signal ? Signals.ExitCodeBase + signal : status >> 8);
    }

    /// <summary>Runs a read of /proc, where a process may vanish at any moment. Returns an empty array if the read fails.</summary>
    public static string[] ReadOrEmpty(Func<string[]> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>Kills a process and the descendants that the runtime finds by searching all processes.</summary>
    public static void KillUnlisted(int id)
    {
        try
        {
            using Process process = Process.GetProcessById(id);
            process.Kill(entireProcessTree: true);
        }
        catch (Exception e) when (e is ArgumentException or AggregateException or Win32Exception)
        {
            // The process has exited, or belongs to another user.
        }
    }

    [DllImport("libc", EntryPoint = "getpgid")] public static extern int GroupOf(int process);
    [DllImport("libc")] private static extern int prctl(int option, nint value, nint third, nint fourth, nint fifth);
    [DllImport("libc")] private static extern int prctl(int option, byte[] value, nint third, nint fourth, nint fifth);
    [DllImport("libc", SetLastError = true)] private static extern int waitpid(int process, out int status, int options);
}
