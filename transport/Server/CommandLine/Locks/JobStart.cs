using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>Starts the command as a shell would. <c>Process.Start</c> cannot choose a process group, and searches other directories before PATH.</summary>
internal static class JobStart
{
    /// <summary>ENOEXEC, the error for a script that does not start with "#!".</summary>
    private const int NoProgram = 8;

    /// <summary>The flags of <c>posix_spawn</c>, on Linux and macOS.</summary>
    private const short SetsGroup = 2, SetsDefaultActions = 4, SetsMask = 8;

    /// <summary>An upper bound on the size of the <c>posix_spawn</c> structures on every system.</summary>
    private const int StructureBytes = 512;

    /// <summary>Starts the command in the caller's process group, and moves the caller to a session of its own.</summary>
    /// <returns>The command's process id.</returns>
    /// <exception cref="Win32Exception">The command cannot be run.</exception>
    public static int Spawn(string[] words, byte[][] environment, string[] closed)
    {
        nint[] variables = [.. environment.Select(CopyAsText), 0];
        byte[] actions = new byte[StructureBytes], attributes = new byte[StructureBytes];
        _ = posix_spawn_file_actions_init(actions);
        foreach (string descriptor in closed) _ = posix_spawn_file_actions_addclose(actions, int.Parse(descriptor, CultureInfo.InvariantCulture));

        // The command inherits neither the blocked signals of the supervisor, nor the runtime's ignoring of SIGPIPE.
        _ = posix_spawnattr_init(attributes);
        _ = posix_spawnattr_setsigmask(attributes, Signals.SetOf([]));
        _ = posix_spawnattr_setsigdefault(attributes, Signals.SetOf([Signals.BrokenPipe]));

        // The caller leaves the group while the command starts, so that it survives if the group is killed early. It stays if the group is from outside its PID
        // namespace, because such a group has the ID 0 and could not be rejoined.
        int group = ProcessTree.GroupOf(0);
        bool leavesGroup = group > 0 && setpgid(0, 0) == 0;
        _ = posix_spawnattr_setpgroup(attributes, group);
        _ = posix_spawnattr_setflags(attributes, (short)(SetsMask | SetsDefaultActions | (leavesGroup ? SetsGroup : 0)));
        int error = posix_spawnp(out int command, words[0], actions, attributes, [.. words, null], variables);
        if (error == NoProgram)
            error = posix_spawnp(out command, "/bin/sh", actions, attributes, ["sh", "-c", "exec \"$0\" \"$@\"", .. words, null], variables);

        // The system would treat a parent in the same session as a shell that can resume the group, so Ctrl+Z would hang a terminal that has no shell. A
        // process group leader cannot start a session, so the caller first rejoins its original group.
        if (leavesGroup) _ = setpgid(0, group);
        _ = setsid();
        Array.ForEach(variables, Marshal.FreeHGlobal);
        return error == 0 ? command : throw new Win32Exception(error);
    }

    private static nint CopyAsText(byte[] bytes)
    {
        nint text = Marshal.AllocHGlobal(bytes.Length + 1);
        Marshal.Copy([.. bytes, (byte)0], 0, text, bytes.Length + 1);
        return text;
    }

    [DllImport("libc", CharSet = CharSet.Ansi, BestFitMapping = false)]
    private static extern int posix_spawnp(out int process, string program, byte[] actions, byte[] attributes, string?[] words, nint[] environment);

    [DllImport("libc")] private static extern int posix_spawn_file_actions_init(byte[] actions);
    [DllImport("libc")] private static extern int posix_spawn_file_actions_addclose(byte[] actions, int descriptor);
    [DllImport("libc")] private static extern int posix_spawnattr_init(byte[] attributes);
    [DllImport("libc")] private static extern int posix_spawnattr_setflags(byte[] attributes, short flags);
    [DllImport("libc")] private static extern int posix_spawnattr_setpgroup(byte[] attributes, int group);
    [DllImport("libc")] private static extern int posix_spawnattr_setsigmask(byte[] attributes, ulong[] signals);
    [DllImport("libc")] private static extern int posix_spawnattr_setsigdefault(byte[] attributes, ulong[] signals);
    [DllImport("libc")] private static extern int setpgid(int process, int group);
    [DllImport("libc")] private static extern int setsid();
}
