namespace DEngine.Configuration;

/// <summary>
/// Options for the archive, which is a continuous backup for point-in-time recovery (<c>[backup]</c>). It requires the cluster's feature level (its data format
/// version) to be 0.4 or later. Use the same settings on every node that stores data.
/// </summary>
public sealed class BackupOptions
{
    /// <summary>
    /// Gets or sets the location of the archive (the continuous backup): an existing directory that all nodes can access, or <c>s3://BUCKET/PREFIX</c>. The
    /// default is null, which disables continuous backup.
    /// </summary>
    public string? To { get; set; }

    /// <summary>
    /// Gets or sets the path of a file of encryption keys. The last key in the file encrypts everything that is written to the archive (the continuous backup).
    /// The default is null, which leaves the archive unencrypted.
    /// </summary>
    /// <remarks>
    /// <see cref="BackupArchive.AddKey"/> writes the key file, and the node reads it at startup. Encryption requires feature level 0.5 or later.
    /// </remarks>
    public string? EncryptionKeyPath { get; set; }

    /// <summary>
    /// Gets or sets the maximum time before a write is sent to the archive (the continuous backup), in seconds. The default is 5, and the range is 1 to 3,600.
    /// </summary>
    public int IntervalSecs { get; set; } = 5;

    /// <summary>Gets or sets the interval between full backups, in hours. The default is 24, and the range is 1 to 8,760.</summary>
    public int FullIntervalHours { get; set; } = 24;

    /// <summary>
    /// Gets or sets the retention period in days, within which any point in time can be restored. The default is 7, and the range is 0 to 36,500. 0 keeps all
    /// files.
    /// </summary>
    public int KeepDays { get; set; } = 7;

    /// <summary>
    /// Gets or sets the number of months for which each month's first full backup is kept, even if it is older than <see cref="KeepDays"/>. The log entries
    /// that follow such a backup are not kept. This requires the cluster's feature level (its data format version) to be 0.5 or later. The default is 0, and
    /// the range is 0 to 1,200.
    /// </summary>
    public int KeepMonthly { get; set; }

    /// <summary>
    /// Gets or sets whether the leader merges older files of the archive (the continuous backup) into larger, compressed ones. Merging needs permission to read
    /// and delete files in the archive, and requires the cluster's feature level (its data format version) to be 0.5 or later. The default is true.
    /// </summary>
    public bool Merge { get; set; } = true;

    /// <summary>
    /// Gets or sets a confirmation that a new cluster is meant to start with older data than its backup archive holds. Set it to the ID that
    /// <c>dengine backup list</c> shows for the archive's latest lineage (a cluster's history since its creation, a restore or an accepted data loss). The
    /// default is null: a cluster that starts with older data then logs an error and raises an alert.
    /// </summary>
    public string? LeaveBehind { get; set; }
}
