namespace DEngine.Simulation.Plans;

/// <summary>The archive of a run. When a leader writes to it is among the options of the nodes.</summary>
/// <param name="IsOn">Every node whose program knows archives is given the same one.</param>
/// <param name="Faults">While faults last: about the share of the time in which the archive is in trouble, and of the jobs that meet a fault of their own.</param>
internal readonly record struct ArchivePlan(bool IsOn, double Faults);
