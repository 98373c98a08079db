namespace DEngine.Bench.Etcd.Reporting;

/// <summary>
/// Lists the known increases of a figure since a release. The regression check adds them to its usual tolerance. Each applies to one release only,
/// so it does not weaken the check against a later one.
/// </summary>
internal static class AcceptedCosts
{
    /// <summary>Returns the accepted increase, in the figure's unit.</summary>
    public static double Since(string release, string name, string figure) => (release, name, figure) switch
    {
        // A sole voter without data waits for former peers. Otherwise, a wiped node could form a second cluster and acknowledge writes that are then lost.
        ("0.8.0", "dengine-start-1", Figure.FirstWriteMs) => 1500,

        // The executable has grown by a tenth. These are its pages, which all nodes on a machine share, and which the system can reclaim.
        ("0.8.0", "dengine-rest", Figure.ResidentMb) => 2.6,
        _ => 0,
    };
}
