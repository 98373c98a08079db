namespace DEngine.Testing.Disk;

/// <summary>A file that a loss of power could leave in the directory.</summary>
/// <param name="Name">Two files have the same name while a rename of one over the other is not synced.</param>
/// <param name="Inode">The file.</param>
/// <param name="IsNameCertain">Every loss of power leaves some file of this name.</param>
internal readonly record struct SurvivingFile(string Name, SimulatedInode Inode, bool IsNameCertain);
