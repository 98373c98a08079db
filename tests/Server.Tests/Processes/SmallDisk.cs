using System.ComponentModel;
using System.Diagnostics;

namespace DEngine.Server.Tests.Processes;

/// <summary>
/// A private in-memory file system of a few megabytes for one process. No other process sees the mount, and it disappears with the process.
/// </summary>
/// <param name="directory">The mount point.</param>
/// <param name="megabytes">Its size.</param>
internal sealed class SmallDisk(string directory, int megabytes)
{
    private static readonly Lazy<string?> WhyMissing = new(FindWhyMissing);

    /// <summary>The reason why this machine cannot mount a small disk, or null if it can.</summary>
    public static string? Missing => WhyMissing.Value;

    /// <summary>Returns the wrapper command that runs a process with this file system, for <see cref="RealNode"/>.</summary>
    /// <param name="takenMegabytes">The space that is occupied from the beginning.</param>
    /// <param name="runsTwice">Whether the process is started once more after it exits, on the file system as it is then.</param>
    public string[] Around(int takenMegabytes = 0, bool runsTwice = false)
    {
        string mount = $"mount -t tmpfs -o size={megabytes}m tmpfs \"$0\" && head -c {takenMegabytes}M /dev/zero > \"$0/filler\" || exit 1";
        return [.. Unshare, "sh", "-c", $"{mount}; {(runsTwice ? "\"$@\"; " : "")}exec \"$@\"", directory];
    }

    /// <summary>Returns a wrapper command for a file system with this number of inodes.</summary>
    public string[] AroundWithInodes(int inodes) =>
        [.. Unshare, "sh", "-c", $"mount -t tmpfs -o size={megabytes}m,nr_inodes={inodes} tmpfs \"$0\" || exit 1; exec \"$@\"", directory];

    /// <summary>Uses up every free inode.</summary>
    /// <returns>The files that hold those inodes.</returns>
    public List<string> TakeInodes(RealNode node)
    {
        List<string> taken = [];
        try
        {
            while (true)
            {
                string path = $"{FillerOf(node)}-{taken.Count}";
                File.Create(path).Dispose();
                taken.Add(path);
            }
        }
        catch (IOException)
        {
            return taken;
        }
    }

    /// <summary>Fills the file system, except for the given number of bytes.</summary>
    public void Fill(RealNode node, long leftBytes)
    {
        using FileStream filler = new(FillerOf(node), FileMode.Append, FileAccess.Write, FileShare.None, bufferSize: 0);
        byte[] block = new byte[64 << 10];
        try
        {
            while (true) filler.Write(block);
        }
        catch (IOException)
        {
            // The file system is full.
        }

        filler.SetLength(Math.Max(0, filler.Length - leftBytes));
    }

    /// <summary>Frees the space that was filled.</summary>
    public void FreeUpSpace(RealNode node) => File.Delete(FillerOf(node));

    private static string[] Unshare => Environment.IsPrivilegedProcess ? ["unshare", "--mount"] : ["unshare", "--mount", "--user", "--map-root-user"];

    private string FillerOf(RealNode node) => $"/proc/{node.Id}/root{directory}/filler";

    private static string? FindWhyMissing()
    {
        try
        {
            string[] command = [.. Unshare, "mount", "-t", "tmpfs", "tmpfs", "/tmp"];
            using Process process = Process.Start(new ProcessStartInfo(command[0], command[1..]) { RedirectStandardError = true })!;
            process.WaitForExit();
            return process.ExitCode == 0 ? null : "a process may not have a file system of its own on this machine";
        }
        catch (Win32Exception)
        {
            return "no unshare on this machine";
        }
    }
}

/// <summary>A test that needs a <see cref="SmallDisk"/>, and is skipped with a reason if none can be mounted.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class SmallDiskFactAttribute : FactAttribute
{
    public override string? Skip => SmallDisk.Missing;
}
