using System.Runtime.InteropServices;

namespace DEngine.Server.CommandLine;

/// <summary>
/// Standard input, output and error, of which a supervisor may have closed any. The system then gives that number to the next file that is opened, and text for
/// the terminal would end up in that file.
/// </summary>
internal static class StandardStreams
{
    private const int GetFlags = 1, CloseOnExec = 1, ReadAndWrite = 2; // F_GETFD, FD_CLOEXEC and O_RDWR on Linux and macOS

    private static readonly bool[] IsGiven = [Claim(0), Claim(1), Claim(2)];

    /// <summary>The stream with this number; one that takes everything and gives nothing if the process was started without it.</summary>
    public static Stream Open(int descriptor) => !IsGiven[descriptor] ? Stream.Null
        : descriptor == 0 ? Console.OpenStandardInput()
        : descriptor == 1 ? Console.OpenStandardOutput()
        : Console.OpenStandardError();

    private static bool Claim(int descriptor)
    {
        if (OperatingSystem.IsWindows()) return true;
        int flags = Control(descriptor, GetFlags);

        // The lowest free number is this one, for the lower ones were claimed before.
        if (flags < 0) _ = OpenFile("/dev/null\0"u8.ToArray(), ReadAndWrite);

        // An inherited descriptor cannot have this flag, so the runtime has taken the number for a file of its own.
        return flags >= 0 && (flags & CloseOnExec) == 0;
    }

    [DllImport("libc", EntryPoint = "fcntl")]
    private static extern int Control(int descriptor, int command);

    [DllImport("libc", EntryPoint = "open")]
    private static extern int OpenFile(byte[] path, int flags);
}
