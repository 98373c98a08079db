using DEngine.Extensions.Tests;

// The tests start this program for what needs a process of its own.
return BlockedApplication.Run(args[0], args[1]);
