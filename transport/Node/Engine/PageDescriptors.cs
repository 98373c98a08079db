using DEngine.Configuration;
using DEngine.Network.Limits;
using DEngine.Storage.Pages;

namespace DEngine.Engine;

/// <summary>Determines how many page files a node keeps open.</summary>
internal static class PageDescriptors
{
    private const int OpenFilesMax = 4096;

    /// <summary>
    /// Returns a quarter of the file descriptors that the node's connections can never need, within fixed bounds. The rest is left for an application in the
    /// same process.
    /// </summary>
    public static int Of(DEngineOptions options)
    {
        if (DescriptorLimit.Read() is not { } limit) return SharedPageReads.OpenFilesMin;
        int unneeded = DescriptorLimit.Connections(int.MaxValue, limit) - MemoryPlan.ConnectionsOf(options);
        return Math.Clamp(unneeded / 4, SharedPageReads.OpenFilesMin, OpenFilesMax);
    }
}
