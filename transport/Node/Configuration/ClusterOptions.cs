namespace DEngine.Configuration;

/// <summary>Options for this node's ID, addresses and directories, and for the cluster's initial members (<c>[cluster]</c>).</summary>
public sealed class ClusterOptions
{
    private (string Configured, string Absolute)? _resolved;

    /// <summary>
    /// Gets or sets this node's ID, which must be the ID of a member in <see cref="InitialCluster"/>. It is required, and the range is 1 to 4,294,967,295.
    /// </summary>
    public uint NodeId { get; set; }

    /// <summary>
    /// Gets or sets the address (HOST:PORT) on which this node listens for peers, clients and HTTP. It is required. In a single-node cluster, port 0 selects a
    /// free port.
    /// </summary>
    public string ListenAddress { get; set; } = "";

    /// <summary>
    /// Gets or sets the address (HOST:PORT) that this node advertises to clients. The default is null, which uses this node's address in
    /// <see cref="InitialCluster"/>.
    /// </summary>
    public string? AdvertiseAddress { get; set; }

    /// <summary>
    /// Gets or sets the cluster's members at first startup. After that, the membership stored in the log takes precedence. The list is required, and must
    /// contain at least one voter.
    /// </summary>
    public IReadOnlyList<ClusterMember> InitialCluster { get; set; } = [];

    /// <summary>
    /// Gets or sets whether a node with an empty data directory may form a new cluster. If false, the node waits for the existing members to contact it. The
    /// default is true.
    /// </summary>
    public bool Bootstrap { get; set; } = true;

    /// <summary>
    /// Gets or sets how long a member must report an empty data directory before this node, as the leader, removes it and adds it back as a new member, in
    /// seconds. The default is 0, which disables automatic replacement, and the range is 0 to 86,400. See docs/operating/members.md.
    /// </summary>
    public int ReplaceEmptyAfterSeconds { get; set; }

    /// <summary>
    /// Gets or sets the IDs of the nodes that should lead. A leader that is not in its own list transfers leadership to a listed voter that is healthy and has
    /// caught up. The default is an empty list, which means no preference. See docs/operating/members.md.
    /// </summary>
    public IReadOnlyList<uint> PreferredLeaders { get; set; } = [];

    /// <summary>
    /// Gets or sets the data directory, which holds the Raft log, the term and vote, and snapshots. The default is "./db", relative to the working directory.
    /// The path may begin with ~ or an environment variable.
    /// </summary>
    public string DbRootDir { get; set; } = "./db";

    /// <summary>Gets or sets the directory for the standalone server's text log files. The default is "./logs", relative to the working directory.</summary>
    public string LogDir { get; set; } = "./logs";

    /// <summary>
    /// Gets or sets the cluster's name, which is used to reject nodes from other clusters. It consists of 1 to 64 letters, digits, '_', '-' and '.'. The
    /// default is null, which means "dengine".
    /// </summary>
    public string? ClusterId { get; set; }

    /// <summary>
    /// Gets or sets the secret that all nodes and clients of the cluster share. It enables mutual TLS without certificate files. Generate it with
    /// <c>dengine secret</c> or <c>openssl rand -hex 32</c>. While it is being changed, list both secrets, separated by a space. The default is null. See
    /// docs/operating/security.md.
    /// </summary>
    public string? Secret { get; set; }

    /// <summary>
    /// Gets or sets whether the node may serve other machines without a secret, certificates or authentication. If it does, anyone who can reach its port can
    /// read and write all data, and can join the cluster. The default is false.
    /// </summary>
    public bool Insecure { get; set; }

    /// <summary>
    /// Gets or sets other host names by which clients reach this node, such as a proxy's, separated by commas or semicolons. A node on loopback accepts them in
    /// the HTTP Host header, and the certificate of a node with a <see cref="Secret"/> includes them. The default is null.
    /// </summary>
    public string? AllowedHosts { get; set; }

    /// <summary>The data directory as it was before <see cref="MakeDbRootDirAbsolute"/>, unless it has been changed since.</summary>
    internal string ConfiguredDbRootDir => _resolved is var (configured, absolute) && absolute == DbRootDir ? configured : DbRootDir;

    internal void MakeDbRootDirAbsolute()
    {
        string absolute = Path.GetFullPath(DbRootDir);
        (_resolved, DbRootDir) = ((DbRootDir, absolute), absolute);
    }

    internal ClusterOptions WithDbRootDir(string directory)
    {
        var copy = (ClusterOptions)MemberwiseClone();
        copy.DbRootDir = directory;
        return copy;
    }
}

/// <summary>Describes one member in <see cref="ClusterOptions.InitialCluster"/> (<c>initial_cluster</c>).</summary>
public sealed class ClusterMember
{
    /// <summary>Gets or sets the member's ID, which must be unique in the cluster. It is required, and the range is 1 to 4,294,967,295.</summary>
    public uint Id { get; set; }

    /// <summary>Gets or sets the address (HOST:PORT) at which other nodes reach the member. It is required, and must be unique in the cluster.</summary>
    public string Address { get; set; } = "";

    /// <summary>Gets or sets whether the member is a voter or a learner. The default is <see cref="MemberRole.Voter"/>.</summary>
    public MemberRole Role { get; set; } = MemberRole.Voter;

    /// <summary>
    /// Gets or sets whether the member, if it is a learner, is promoted to voter automatically, by an operator, or never. The default is
    /// <see cref="MemberStatus.Active"/>.
    /// </summary>
    public MemberStatus Status { get; set; } = MemberStatus.Active;

    /// <summary>
    /// Gets or sets whether the member is a witness, which votes but stores no data, serves no requests and never becomes the leader. The default is false. See
    /// docs/operating/members.md.
    /// </summary>
    public bool Witness { get; set; }
}

/// <summary>
/// Specifies whether a member votes. A configuration file may also use follower (0), candidate (1) or leader (2). All three mean voter, because the leader is
/// always chosen by an election.
/// </summary>
public enum MemberRole
{
    /// <summary>The member votes and counts toward a quorum.</summary>
    Voter = 0,

    /// <summary>The member receives the log, but does not vote or count toward a quorum. In a configuration file, this role is "learner" or 3.</summary>
    Learner = 3,
}

/// <summary>Specifies how a learner is promoted to voter. A voter is always treated as <see cref="Active"/>.</summary>
public enum MemberStatus
{
    /// <summary>The learner is promoted to voter automatically when it has caught up with the leader.</summary>
    Promotable = 0,

    /// <summary>The learner is permanent: it serves reads and is never promoted.</summary>
    ReadOnly = 1,

    /// <summary>The member is a voter, or a learner that only an operator promotes.</summary>
    Active = 2,
}
