using System.Runtime.InteropServices;

namespace DEngine.Server.CommandLine;

/// <summary>
/// Opens standard input, output and error, any of which a supervisor may have closed. The system then assigns that descriptor to the next file that is opened,
/// and text for the terminal would end up in that file.
/// </summary>
internal static class StandardStreams
{
    private const int GetFlags = 1, CloseOnExec = 1, ReadAndWrite = 2; // F_GETFD, FD_CLOEXEC and O_RDWR on Linux and macOS

    private static readonly bool[] IsGiven = [Claim(0), Claim(1), Claim(2)];

    /// <summary>Opens the stream with this descriptor, or returns a null stream if the process was started without it.</summary>
    public static Stream Open(int descriptor) => !IsGiven[descriptor] ? Stream.Null
        : descriptor == 0 ? Console.OpenStandardInput()
        : descriptor == 1 ? Console.OpenStandardOutput()
        : Console.OpenStandardError();

    private static bool Claim(int descriptor)
    {
        if (OperatingSystem.IsWindows()) return true;
        int flags = Control(descriptor, GetFlags);

        // If the descriptor is closed, occupy it with /dev/null. The open call returns the lowest free descriptor, and the lower ones are already taken.
        if (flags < 0) _ = OpenFile("/dev/null\0"u8.ToArray(), ReadAndWrite);

        // An inherited descriptor cannot have the close-on-exec flag. If the flag is set, the runtime has reused the descriptor for one of its own files.
        return flags >= 0 && (flags & CloseOnExec) == 0;
    }

    [DllImport("libc", EntryPoint = "fcntl")]
    private static extern int Control(int descriptor, int command);

    [DllImport("libc", EntryPoint = "open")]
    private static extern int OpenFile(byte[] path, int flags);
}
