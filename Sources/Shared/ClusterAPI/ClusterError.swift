import Common

package typealias ClusterError = ToolError
